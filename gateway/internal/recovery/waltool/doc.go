// Package waltool is the work behind `forebay wal` and `forebay operator recover`. It uses the
// files of a lane, and asks no node.
//
//   - [Verify], [List], [OpenViews], [Lane.Records] and [Export] change nothing. A node may run
//     meanwhile.
//   - [Import], [Repair] and [Recover] need the node stopped.
//   - Repair and Recover give nothing up before they have written the cost to a file, and the
//     operator has confirmed it.
//
// The package reads no flags and draws no tables; package cli does that. Only a [View] is safe for
// concurrent use. internal/storage/repair/DESIGN.md argues what a repair gives up.
package waltool

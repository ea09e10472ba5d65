// Package waltool implements `forebay wal` and `forebay operator recover`. It works directly on the
// files of a lane and sends no requests to any node.
//
//   - [Verify], [List], [OpenViews], [Lane.Records] and [Export] do not modify the lane, so they
//     can be used while a node is running.
//   - [Import], [Repair] and [Recover] require the node to be stopped.
//   - Repair and Recover discard nothing until they have written a report of the loss to a file and
//     the operator has confirmed it.
//
// Parsing flags and formatting tables are left to package cli. Of the types in this package, only
// [View] is safe for concurrent use. internal/storage/repair/DESIGN.md explains what a repair
// discards and why.
package waltool

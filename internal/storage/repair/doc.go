// Package repair reads a log without owning it, and changes a log that is stopped.
//
//   - [Inspect] returns a [Reader], which lists, verifies and scrubs a log. It takes no lock and
//     changes nothing, so a node may run on the log.
//   - [Held.Patch] and [Held.Mend] put lost entries back. Patch takes them from an export, and
//     Mend asks other nodes. Both rebuild segments in the same way.
//   - [Held.Amend] gives entries up: it keeps one run of them.
//
// A repair never writes into an existing file. It stages new files, swaps them in, and keeps the
// old ones. After a crash the log is unchanged, or [Held.Finish] completes the swap.
//
// This package knows only the files of a log. Package mend repairs a lane from its peers, and
// package waltool holds the operator's tools. DESIGN.md argues each crash point.
package repair

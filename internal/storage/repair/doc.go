// Package repair reads a log without owning it, and modifies a log whose node is stopped.
//
//   - [Inspect] returns a [Reader], which lists, verifies and scrubs a log. A Reader takes no lock
//     and changes nothing, so it can be used while a node is running on the log.
//   - [Held.Patch] and [Held.Mend] restore lost entries. Patch reads them from an export, and Mend
//     requests them from other nodes. Both rebuild segments in the same way.
//   - [Held.Amend] discards entries, keeping one contiguous range of the log.
//
// A repair never writes to an existing file. It stages new files, swaps them in, and keeps the old
// ones. After a crash, either the log is unchanged or [Held.Finish] completes the swap.
//
// This package deals only with the files of a log. Package mend repairs a lane from its peers, and
// package waltool contains the operator's tools. DESIGN.md explains why each crash point is safe.
package repair

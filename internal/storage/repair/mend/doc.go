// Package mend repairs the log of a lane from the copies on other nodes. It also scrubs the log, so
// that silent corruption is found before a copy is needed.
//
// The package guarantees the following:
//
//   - [Mend] either changes nothing, or restores every entry that the log ever acknowledged and
//     that is committed or may still become committed. The node can therefore vote as it did
//     before.
//   - [Serve] sends only entries that are intact on this node, and that are either committed or
//     vouched for by the requesting node.
//   - [Scrub] reads every finished segment from disk at a limited rate and compares it with the
//     other nodes. Each finding identifies the node, the lane and the entry.
//   - [Quarantine] preserves a lane that could not be repaired. After a crash, the move has
//     happened either completely or not at all.
//
// All functions are safe for concurrent use on different lanes. Mend and Quarantine require that
// the lane is not open. ../DESIGN.md explains why each step is safe.
package mend

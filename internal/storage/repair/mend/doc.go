// Package mend repairs the log of a lane from the copies of other nodes. It also looks for rot
// before a copy is needed.
//
// It promises:
//
//   - [Mend] changes nothing, or restores every entry that the log ever acknowledged and that is
//     committed or may still be. So the node may vote as before.
//   - [Serve] sends only entries that are whole here, and committed or vouched for by the asker.
//   - [Scrub] reads every finished segment from the disk at a bounded rate, and compares it with
//     the other nodes. Its findings name node, lane and entry.
//   - [Quarantine] keeps a lane that could not be repaired. A crash leaves it done or not done.
//
// All functions are safe for concurrent use on different lanes. Mend and Quarantine need a lane
// that nobody has open. ../DESIGN.md argues each step.
package mend

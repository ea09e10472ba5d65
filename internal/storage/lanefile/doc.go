// Package lanefile knows the files that lie beside a lane's log: the snapshots, and stable.db with
// Raft's term and vote.
//
// It is the layer below the running lane (package replicate) and the repair of a stopped one
// (package stopped). Both use it to read a directory, so they agree on which bytes are damaged.
//
//   - [OpenStable] opens stable.db for Raft. [CheckStable] verifies it and changes nothing.
//   - [LogEnd] checks that stable.db is not older than the log.
//   - [ReadSnapshot] and [OpenSnapshot] verify a snapshot's file. [SnapshotFrame] encodes one.
//   - [NewPayload] and [DecodePayload] convert between the state and a snapshot's data.
//
// The package starts no goroutine. Of its types, only [Stable] is safe for concurrent use.
// replicate/DESIGN.md shows the file formats.
package lanefile

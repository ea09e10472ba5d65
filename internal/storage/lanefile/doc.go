// Package lanefile reads and writes the files that are stored next to a lane's log: the snapshots,
// and stable.db, which contains the Raft term and vote.
//
// It is the layer below both the running lane (package replicate) and the repair of a stopped lane
// (package stopped). Because both read a directory through this package, they always agree on which
// bytes are damaged.
//
//   - [OpenStable] opens stable.db for Raft. [CheckStable] verifies the file without changing it.
//   - [LogEnd] checks that stable.db is not older than the log.
//   - [ReadSnapshot] and [OpenSnapshot] verify a snapshot file, and [SnapshotFrame] encodes one.
//   - [NewPayload] and [DecodePayload] convert between the lane's state and the data of a snapshot.
//
// The package starts no goroutines. Of its types, only [Stable] is safe for concurrent use.
// replicate/DESIGN.md shows the file formats.
package lanefile

// Package replicate runs a lane, which is one Raft group whose log is Forebay's write-ahead log.
// The same code runs a lane with a single voter and a lane with several. Package replicate/state
// defines the log's entries and the state that results from applying them.
//
// # Guarantees
//
//   - A nil outcome from [Term.Append] or any other proposal means that the entry has been synced
//     to disk on a majority of the nodes, applied, and accepted.
//   - An entry that the state machine rejects has no effect on any node. Its outcome is
//     record.ErrRefused.
//   - The outcome of each Append is reported exactly once, in the order of the calls, from a single
//     goroutine. When the node loses leadership, every block that is not yet committed fails with
//     record.ErrLeadLost.
//   - A term starts only after this node has applied all entries of earlier terms and the term's
//     own Begin entry. See [Lane.Lead].
//   - Reading a batch returns the same records every time, or fails with record.ErrReleased or
//     another error. Every read is verified against the state.
//   - Entries at or above the floor are never removed from the log. A snapshot that is sent to
//     another node is always below the floor, so undelivered entries reach that node through normal
//     replication.
//   - Released records leave the disk within a time that depends on [Config.Retention], even if the
//     lane is idle. See DESIGN.md, "Deleting records by age".
//   - Appending a block waits while the log is out of space (see [Term.Held]). The small entries
//     that free space never wait.
//
// # Concurrency
//
// All methods of [Lane] and [Term] are safe for concurrent use. Call Lead only once per Lane.
// Blocking calls accept a context and return soon after it is done, although the proposed entry may
// still be committed.
//
// # On disk
//
// A lane's directory contains stable.db and snapshots/<term>-<index>.snap. stable.db stores the
// Raft term and vote, and the owner of the directory. The log files in the same directory belong to
// the [Store]. DESIGN.md shows the byte layouts and explains why a crash is safe at each point.
// Package internal/storage/lanefile reads and writes both formats.
package replicate

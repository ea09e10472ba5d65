// Package replicate runs a lane: one Raft group whose log is the write-ahead log. The same code
// serves one voter and several. Package replicate/state defines the entries of the log, and the
// state that they lead to.
//
// # Promises
//
//   - A nil outcome of [Term.Append] or any other proposal means that the entry is synced on a
//     majority, applied and accepted.
//   - An entry that the state machine refuses changes nothing, on every node. Its outcome is
//     record.ErrRefused.
//   - Each outcome of Append is reported exactly once, in the order of the calls, from one
//     goroutine. When the lead is lost, every block not yet committed ends with
//     record.ErrLeadLost.
//   - A term starts only after all entries of earlier terms, and its own Begin entry, are applied
//     on this node. See [Lane.Lead].
//   - Reading a batch gives the same records every time, or record.ErrReleased, or an error. Each
//     read is checked against the state.
//   - No entry at or above the floor leaves the log. A snapshot for another node always lies below
//     the floor, so undelivered entries reach that node by ordinary replication.
//   - Blocks wait while there is no room, see [Term.Held]. The small entries that make room do not
//     wait.
//
// # Concurrency
//
// All methods of [Lane] and [Term] are safe for concurrent use. Call Lead only once per Lane.
// Calls that block take a context and return soon after it ends. The proposed entry may still be
// committed.
//
// # On disk
//
// A lane's directory holds stable.db and snapshots/<term>-<index>.snap. stable.db records Raft's
// term and vote, and the directory's owner. The log beside them belongs to the [Store]. DESIGN.md
// draws the bytes and argues the crash points. Package internal/storage/lanefile reads and writes
// the two formats.
package replicate

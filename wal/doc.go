// Package wal is the log on this node's disk. It is a raft.LogStore and a raft.MonotonicLogStore
// over segments that tidwall/wal writes.
//
// It promises:
//
//   - When StoreLogs has returned nil, the entries survive kill -9 and power cuts.
//   - GetLog returns what was stored, or an error. Every read from disk checks two CRC-32C sums
//     and the index.
//   - After a failed write or sync nothing more is written. Every later store returns the first
//     error, and the next Open recovers.
//   - Open cuts off a torn tail, which was never acknowledged, and nothing else. Damage is a
//     [*CorruptError], and Open finds it before it changes anything.
//   - Compaction never deletes an entry at or above the floor.
//
// A Log is safe for concurrent use. Stores and deletions take turns. Reads do not wait for their
// syncs.
//
// [Inspect] reads a log without owning it, and [Hold] repairs a stopped one. Both forward to
// internal/storage/repair. DESIGN.md draws the bytes and argues each crash point.
package wal

// Package wal implements the write-ahead log on this node's disk. It is a raft.LogStore and a
// raft.MonotonicLogStore, built on segments that are written by tidwall/wal.
//
// The package guarantees the following:
//
//   - Once StoreLogs has returned nil, the entries survive kill -9 and power loss.
//   - GetLog returns either exactly what was stored or an error. Every read from disk verifies two
//     CRC-32C checksums and the entry's index.
//   - After a write or sync has failed, nothing more is written. Every later store returns the
//     first error, and the next Open recovers the log.
//   - Open truncates a torn tail, which was never acknowledged, and nothing else. It reports damage
//     as a [*CorruptError], and detects the damage before it changes anything.
//   - Compaction never deletes an entry at or above the floor.
//
// A Log is safe for concurrent use. Stores and deletions are serialized, and reads do not wait for
// their syncs.
//
// [Inspect] reads a log without owning it, and [Hold] locks a stopped log for repair. Both forward
// to internal/storage/repair. DESIGN.md shows the on-disk format and explains why each crash point
// is safe.
package wal

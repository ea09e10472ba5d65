// Package state defines the entries of a lane's log and the state that every node computes from
// them. entries.go lists the entries, and DESIGN.md describes how to add one.
//
// The package is deterministic: it does not depend on a clock, the disk, goroutines, randomness or
// map iteration order. Applying the same entries at the same indexes therefore produces the same
// marshaled state on every node. The state does not contain the records themselves, only their
// locations in the log.
//
// Apply requires exclusive access. Marshal and the read-only methods may run concurrently under a
// read lock, and the caller may retain their results.
package state

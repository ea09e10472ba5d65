// Package seeds runs randomly generated fault schedules against the real code: hashicorp/raft,
// replicate.Lane and wal.Log on real files. Three nodes run in one process.
//
// A seed determines when a node is killed, loses its data or is disconnected, and when a store
// fails. It also determines which messages are lost, duplicated or delayed. Time is virtual
// (testing/synctest), so a simulated minute takes a fraction of a second. At the end, all nodes
// must agree, and must contain every acknowledged record exactly once.
//
// This package is the second half of `make seeds`. The first half is replicate/model, in which Raft
// is also simulated.
package seeds

// Package seeds plays schedules of faults against the real code: hashicorp/raft, replicate.Lane
// and wal.Log on files. Three nodes run in one process.
//
// A seed decides when a node is killed, emptied or cut off, and when a store fails. It also
// decides which messages are lost, repeated or delayed. Time is virtual (testing/synctest), so a
// simulated minute takes a fraction of a second. At the end all nodes must agree, and must hold
// every acknowledged record exactly once.
//
// This is the second half of `make seeds`. The first is replicate/model, which also models Raft.
package seeds

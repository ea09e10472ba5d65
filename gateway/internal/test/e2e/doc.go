// Package e2e tests the whole program: the real binary as a child process, against a real Apache
// Kafka, with faults in both.
//
// All tests share one oracle:
//
//   - The files of an exactly-once sink hold every record that a read_committed reader sees, and
//     nothing else. Each record is there once, byte for byte, in the order of its partition.
//   - Files that existed before a crash are unchanged after it.
//   - Batch numbers have no holes.
//   - The group's committed offset is never ahead of the log.
//   - With three nodes, the copies of the log agree.
//
// The oracle reads Kafka with franz-go, which the program uses too. It also checks the
// producers' acknowledgements. Three nodes run as three processes on one machine. A scenario can
// give each its own network and disk.
//
// The tests need Java 17 and Maven. Those that fail a disk or a network also need root, loop
// mounts, /dev/fuse and /dev/net/tun. These variables select them:
//
//	FOREBAY_E2E=1       runs the tests
//	FOREBAY_SOAK=1      runs their long versions
//	FOREBAY_FAULTS=1    runs all scenarios of three nodes
//	FOREBAY_NODES=3     makes the gateway of every other test a cluster
//	FOREBAY_E2E_RACE=1  builds the binary with the race detector
package e2e

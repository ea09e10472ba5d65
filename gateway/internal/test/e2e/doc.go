// Package e2e tests the whole program. It runs the real binary as a child process against a real
// Apache Kafka, and injects faults into both.
//
// All tests share one oracle, which checks these invariants:
//
//   - The files of an exactly-once sink contain every record that a read_committed consumer sees,
//     and nothing else. Each record appears once, byte for byte, in the order of its partition.
//   - Files that existed before a crash are unchanged after it.
//   - Batch numbers are consecutive.
//   - The consumer group's committed offset is never ahead of the log.
//   - With three nodes, all copies of the log agree.
//
// The oracle consumes from Kafka with franz-go, the same client that the program uses. It also
// checks the acknowledgements that the producers received. A three-node cluster runs as three
// processes on one machine, and a scenario can give each node its own network and disk.
//
// The tests require Java 25 and Maven. Tests that inject disk or network faults also require root,
// loop mounts, /dev/fuse and /dev/net/tun. These environment variables select the tests:
//
//	FOREBAY_E2E=1       runs the tests
//	FOREBAY_SOAK=1      runs their long versions
//	FOREBAY_FAULTS=1    runs all three-node scenarios
//	FOREBAY_NODES=3     runs every other test against a cluster
//	FOREBAY_E2E_RACE=1  builds the binary with the race detector
//	FOREBAY_MANUAL=DIR  follows the manual and the samples of another release, whose sources are in DIR
package e2e

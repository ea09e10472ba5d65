// Package model simulates one lane across an entire cluster, in memory and driven by a random seed.
// A run includes:
//
//   - nodes that crash, lose their disks and restart;
//   - a network that partitions and drops messages;
//   - elections, snapshots, checkpoints and membership changes;
//   - a Kafka cluster that expires records, holds unclean leader elections and recreates topics;
//   - sinks that refuse records or are restored from an earlier backup;
//   - dead letters and redriven records, in runs with an odd seed;
//   - leaders that have been deposed but have not yet noticed.
//
// Only Raft, the disks, Kafka and the sinks are simulated. All decisions are made by the production
// code: the state machine (replicate/state), retention and snapshot selection (replicate/keep), and
// voting eligibility (peer.IsVoter).
//
// Invariants 2 to 7 of ARCHITECTURE.md are checked after each step, and the run stops with a
// [Violation] if one of them is broken. The same seed always produces the same run. A test can
// inject a [Mistake] to verify that the model detects it.
package model

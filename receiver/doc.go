// Package receiver consumes records from Kafka and appends them to a lane's log, as one member of
// the gateway's consumer group. DESIGN.md explains how it works.
//
// # Guarantees
//
//   - Each record is appended to the [Log] exactly once, and the records of a partition keep their
//     Kafka order. Consumption always starts at the log's next offset, never at the consumer
//     group's committed offset. Each block specifies the offsets that it continues from, and if the
//     log rejects a block, the receiver resumes from the offsets in the log.
//   - An offset is committed to Kafka only after a majority of the nodes have written its records
//     to disk.
//   - MaxRate, MaxBytesRate and MaxRatePerPartition are enforced from the first second.
//   - While the log pauses ingestion, the receiver pauses its partitions but continues to send
//     heartbeats. The pause therefore causes no rebalance, and consumption resumes automatically.
//   - Offsets that Kafka no longer has are never skipped silently. They are recorded as a gap once
//     the configured policy or an operator allows it. Until then, the receiver continues to consume
//     the other partitions.
//
// # Concurrency
//
// A [Receiver] serves one lane for one leadership term. Call Run only once; it opens its own
// connections and closes them before it returns. All other methods are safe for concurrent use.
package receiver

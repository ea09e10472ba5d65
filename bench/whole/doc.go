// Package whole measures the whole program from Kafka into files, with a real broker on the same
// machine.
//
// `make bench` measures Forebay alone:
//
//   - curves_test.go: its cost with more partitions, sinks, bytes and so on;
//   - spread_test.go: its cost with more partitions and topics, beside a bare consumer's;
//   - pairs_test.go: a plain and a demanding setting in turns, beside earlier releases;
//   - commits_test.go: the pauses of the group's commits through kills;
//   - recovery_test.go: its restart with gigabytes in the log;
//   - latency_test.go: the latency of records at a given load;
//   - profile.go: the CPU time of each stage.
//
// `make bench-replay` runs replay_test.go: a replay beside that restart, and the delay of one sink
// while another is rewound. `make bench-backfill` runs backfill_test.go: a backfill beside the
// ordinary intake of the same history.
//
// # Peers
//
// `make peers` compares it with other programs that copy records from Kafka into files: Kafka
// Connect, Flume with its file channel, and Spark's receiver with its log. All drain the same
// topic in turns, for several rounds. Each scenario gives one table. Only the ratios count.
//
// # The clock
//
// The clock starts when the broker has sent the first half MiB of records, by the broker's own
// count. It stops when the last record is in the peer's files, under their final names. So nobody
// pays for starting a virtual machine, which has the column "start". Nobody gains by fetching long
// before writing either. The column "durable" says whether the bytes are on disk by then.
//
// CPU time covers all threads of the peer's processes while the clock runs. The figure in brackets
// includes the start. The broker's CPU time is not counted, but it shares the machine. Memory is
// the peak resident memory, summed over the processes. "Written" is the bytes written to disk per
// byte of the records' values.
//
// Each record holds its number, so the files show how many records were lost or repeated.
//
// # Into PostgreSQL
//
// `make bench-jdbc` runs jdbc_test.go. Forebay and Debezium's JDBC sink take turns to append the
// same records to equal tables with a primary key. Each first copies some records to warm up. The
// timed ones then wait in an open Kafka transaction. The clock runs from its commit to the last
// row, so it covers Forebay's intake and log, but no start and no producer. A second test does
// the same with change events. It has no deletes, so that the peer can fill its batches.
//
// # Into Iceberg
//
// `make bench-iceberg` runs iceberg_test.go in the same way, beside iceberg-kafka-connect. Both
// commit every two seconds to equal tables on the file system, with zstd. The clock stops at the
// commit of the last row. `make bench-runs` runs runs_test.go: peak memory by the size of a run.
//
// `make bench-merge` runs merge_test.go. Spark fills two equal tables. Forebay applies change events
// to one, and its clock runs from Kafka to the commit. Spark merges the same events into the other,
// from a table of changes. Neither the filling of that table nor the start of Spark is counted.
//
// # Files
//
// scenario.go defines the topics, and peer.go the participants. forebay.go, connect.go, flume.go,
// spark.go and limits.go start them. watch.go runs and measures them, and count.go checks the
// records. table.go and plot.go show the results.
package whole

// Package whole benchmarks the whole program as it copies records from Kafka into files, with a
// real broker on the same machine.
//
// `make bench` measures Forebay alone:
//
//   - curves_test.go: how its cost grows with the number of partitions, sinks, bytes and so on;
//   - spread_test.go: how its cost grows with partitions and topics, compared with a bare consumer;
//   - pairs_test.go: a simple and a demanding configuration, run alternately and compared with
//     earlier releases;
//   - commits_test.go: how long the consumer group's commits pause when nodes are killed;
//   - recovery_test.go: the time to restart with gigabytes in the log;
//   - latency_test.go: the latency of records at a given load;
//   - profile.go: the CPU time of each stage.
//
// `make bench NAME=replay` runs replay_test.go, which compares a replay with that restart, and
// measures the delay of one sink while another is rewound. `make bench NAME=backfill` runs
// backfill_test.go, which compares a backfill with normal ingestion of the same records.
//
// # Peers
//
// `make bench NAME=peers` compares Forebay with other programs that copy records from Kafka into
// files: Kafka Connect, Flume with its file channel, and Spark's receiver with its write-ahead log.
// The programs take turns consuming the same topic, for several rounds. Each scenario produces one
// table, in which only the ratios are meaningful.
//
// # The clock
//
// The clock starts when the broker's own counter shows that it has sent the first half MiB of
// records. It stops when the last record is in the peer's files, and the files have their final
// names. As a result, no peer is charged for starting a virtual machine (the "start" column reports
// that time), and no peer gains by fetching long before it writes. The "durable" column shows
// whether the bytes are on disk when the clock stops.
//
// CPU time covers all threads of the peer's processes while the clock runs, and the figure in
// brackets includes startup. The broker's CPU time is not counted, although the broker shares the
// machine. Memory is the peak resident memory, summed over the processes. "Written" is the number
// of bytes written to disk per byte of record values.
//
// Each record contains its sequence number, so the files reveal how many records were lost or
// duplicated.
//
// # Into PostgreSQL and MySQL
//
// `make bench NAME=jdbc` runs jdbc_test.go. Forebay and Debezium's JDBC sink take turns appending
// the same records to identical tables with a primary key. Each program first copies some records
// to warm up. The timed records then wait in an open Kafka transaction. The clock runs from the
// commit of that transaction until the last row is written, so it covers Forebay's ingestion and
// log, but neither startup nor the producer. Further tests do the same with Avro, and with change
// events. Those contain no deletes, so that the peer can fill its batches. TestChanges sends the
// change events to PostgreSQL and to MySQL, through a proxy that delays each round trip. In each
// round, a bare client also writes the same rows, which it has encoded beforehand, to show the
// database's own limit.
//
// # Many tables and sinks
//
// `make bench NAME=tables` runs these benchmarks, and those of the audits:
//
//   - tables_test.go: 200 topics into 200 PostgreSQL tables, with 200 sinks, with one sink, and
//     with Debezium's JDBC sink;
//   - catchup_test.go: the transactions that a sink needs for 10,000 waiting batches;
//   - parquet_test.go: the cost of 30 and of 300 Parquet sinks for the same records.
//
// workload_test.go produces and verifies their records, and database_test.go measures PostgreSQL.
//
// # Into Iceberg
//
// `make bench NAME=iceberg` runs iceberg_test.go, which uses the same method to compare Forebay
// with iceberg-kafka-connect, for JSON and for Avro. Both commit every two seconds to identical
// tables on the file system, with zstd compression. The clock stops when the last row is committed.
// `make bench NAME=runs` runs runs_test.go, which measures peak memory for different sizes of a
// run.
//
// `make bench NAME=merge` runs merge_test.go. Spark first fills two identical tables. Forebay
// applies change events to one of them, and is timed from Kafka to the commit. Spark merges the
// same events into the other, reading them from a table of changes. Neither the time to fill that
// table nor Spark's startup is counted.
//
// `make bench NAME=slow-store` runs slow_store_test.go, which puts a proxy in front of MinIO that
// delays each request. One part repeats the comparison with Spark on a table of 1,000 files, and
// the other copies 200 tables with one sink.
//
// # Files
//
// scenario.go defines the topics, and peer.go defines the participants, which forebay.go,
// connect.go, flume.go, spark.go and limits.go start. watch.go runs and measures the participants,
// and count.go verifies the records. table.go and plot.go present the results.
package whole

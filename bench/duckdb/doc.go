// Package duckdb measures the way from JSON, Avro and Protobuf to typed Parquet, beside DuckDB. `make bench-typed`
// runs it. It holds no product code.
//
// Both read the same file of lines, know the types, compress with snappy and sync their output.
// Forebay's side is one delivery of the file sink, without Kafka and the log. In another row, a
// running node delivers from its log. Each run has a process of its own, whose start is not timed.
//
// `make bench-size` compares the sizes of Parquet files with pyarrow's.
package duckdb

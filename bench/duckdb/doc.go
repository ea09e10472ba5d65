// Package duckdb measures the conversion of JSON, Avro and Protobuf to typed Parquet, and compares
// Forebay with DuckDB. Run it with `make bench NAME=typed`. It contains no product code.
//
// Both programs read the same line-delimited file, know the column types in advance, compress with
// snappy and sync their output. Forebay is measured as a single delivery to the file sink, without
// Kafka and the log. A separate row measures a running node that delivers from its log. Each run
// uses its own process, whose startup is not timed.
//
// There are two kinds of records. Orders have a time, a decimal and texts that repeat, and plain
// records have none of those. A third table measures what exclude, mask and flatten add to the
// cost of orders that have two nested objects.
//
// `make bench NAME=size` compares the size of Forebay's Parquet files with those that pyarrow
// writes.
package duckdb

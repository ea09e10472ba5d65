// Package bench measures the log and its replication against their upper bounds: the bare library,
// a bare file and a bare Raft loop. Run it with `make bench NAME=log` and
// `make bench NAME=cluster`. The benchmarks of the whole program are in bench/whole. Neither
// package contains product code.
//
// All rows of a table are measured alternately within one run. Compare only the ratios between
// rows, because absolute results differ between machines, and vary from minute to minute on the
// same machine.
package bench

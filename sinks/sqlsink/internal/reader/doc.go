// Package reader reads a SQL sink's tables back, and compares their rows with the records of the log.
//
// [Open] serves an audit, and [NewTrial] serves the dry run of a rewind. Both convert records with the
// same code as a delivery, and neither writes anything. They hold a connection only during each query.
// The readers and trials that they return are not safe for concurrent use.
//
// Package sqlsink publishes [Comparison] and the interfaces for dialects under the same names, so their
// exported fields and methods are promised to users.
package reader

package sqlsink

import (
	"forebay/sinks/internal/bykey"
	"forebay/sinks/sqlsink/internal/sqlmodel"
	"forebay/sinks/sqlsink/internal/writer"
)

// Dialect holds everything that is specific to one kind of database. It must be safe for
// concurrent use if [Traits.Server] is true.
//
// See [sqlmodel.Dialect] for its methods.
type Dialect = sqlmodel.Dialect

// Syntax quotes and validates the names and expressions that come from the operator's settings. It
// does no I/O, so its methods may be called in any order, even before Dial.
//
// See [sqlmodel.Syntax] for its methods.
type Syntax = sqlmodel.Syntax

// Converter maps column kinds to the database's types, and converts values to those types. It does
// no I/O. A column's type is always set before Fit is called with any of its values.
//
// See [sqlmodel.Converter] for its methods.
type Converter = sqlmodel.Converter

// Traits describes the capabilities and limits that differ between databases.
//
// See [sqlmodel.Traits] for its fields.
type Traits = sqlmodel.Traits

// Mark identifies a connection on the server, so that another connection can terminate it.
//
// See [sqlmodel.Mark] for its fields.
type Mark = sqlmodel.Mark

// Conn is a connection to the database. Only one goroutine uses it at a time.
//
// See [sqlmodel.Conn] for its methods.
type Conn = sqlmodel.Conn

// Tx is the view of a connection that [Conn.Step] passes to its function, whether or not a
// transaction is open. A single goroutine uses a Tx, and calls take effect in the order in which
// they are made. A transaction's writes are durable when Commit returns nil.
//
// See [sqlmodel.Tx] for its methods.
type Tx = sqlmodel.Tx

// Querier runs statements and commits them. A query has the placeholder ? for each argument, and
// each argument is a string, an int64 or nil. A query sees the earlier writes of its own
// transaction.
//
// See [sqlmodel.Querier] for its methods.
type Querier = sqlmodel.Querier

// Definer reads and changes table definitions. In a database file, a change becomes durable when
// the transaction commits. On a server, a change takes effect without a commit, and a rollback does
// not undo it.
//
// See [sqlmodel.Definer] for its methods.
type Definer = sqlmodel.Definer

// RowWriter writes rows in a transaction, in the given order. Prepare must be called for a table
// before the first Write to that table. No row is durable before the commit.
//
// See [sqlmodel.RowWriter] for its methods.
type RowWriter = sqlmodel.RowWriter

// FileTx is the [Tx] of a database that is stored in a file. A transaction is the only writer of
// the database, and may change table definitions.
//
// See [sqlmodel.FileTx] for its methods.
type FileTx = sqlmodel.FileTx

// ServerTx is the [Tx] of a database server, where many transactions write concurrently. Only Lock
// and row locks order those transactions. None of the methods that ServerTx adds to Tx makes
// anything durable.
//
// See [sqlmodel.ServerTx] for its methods.
type ServerTx = sqlmodel.ServerTx

// OwnTable is one of the sink's internal tables, with the statement that creates it.
type OwnTable = sqlmodel.OwnTable

// Fault is a class of errors that the sink handles specially. A dialect classifies an error with
// [Fault.Mark].
//
// See [sqlmodel.Fault] for its methods.
type Fault = sqlmodel.Fault

// The classes of errors. An unclassified error fails the delivery attempt.
const (
	// BadRow means that one of the statement's rows caused the error.
	BadRow = sqlmodel.BadRow
	// Misfit means that the table is incompatible with the sink's rows.
	Misfit = sqlmodel.Misfit
	// NoTable means that a statement names a table that does not exist.
	NoTable = sqlmodel.NoTable
	// Deadlock means that the server has aborted the transaction so that another one can continue.
	Deadlock = sqlmodel.Deadlock
	// LockWait means that a lock was not granted in time.
	LockWait = sqlmodel.LockWait
	// Lost means that the connection broke. The last statement may have taken effect.
	Lost = sqlmodel.Lost
)

// NoPartition marks the error for a row that belongs to none of the table's partitions. The result
// is a BadRow fault. However, if refusing the record would drop it, the sink waits instead, because
// the partition may still be created.
func NoPartition(err error) error { return writer.NoPartition(err) }

// NothingToKeep returns the reason for refusing a row that marks a column's value as unchanged,
// when the table has no row with that key from which to keep the value.
func NothingToKeep(column string) error { return bykey.NothingToKeep(column) }

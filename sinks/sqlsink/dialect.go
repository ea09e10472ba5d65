package sqlsink

import (
	"forebay/sinks/internal/bykey"
	"forebay/sinks/sqlsink/internal/model"
	"forebay/sinks/sqlsink/internal/writer"
)

// Dialect holds everything that is specific to one kind of database. It must be safe for
// concurrent use if [Traits.Server] is true.
//
// See [model.Dialect] for its methods.
type Dialect = model.Dialect

// Syntax puts the operator's names and expressions into statements. It does no I/O, so its methods
// may be called in any order, also before Dial.
//
// See [model.Syntax] for its methods.
type Syntax = model.Syntax

// Converter turns kinds and values into those of the database. It does no I/O. A column has its
// type before Fit gets any of its values.
//
// See [model.Converter] for its methods.
type Converter = model.Converter

// Traits are the facts in which databases differ.
//
// See [model.Traits] for its fields.
type Traits = model.Traits

// Mark identifies a connection at the server, so that it can be ended from another one.
//
// See [model.Mark] for its fields.
type Mark = model.Mark

// Conn is one connection. One goroutine uses it at a time.
//
// See [model.Conn] for its methods.
type Conn = model.Conn

// Tx is a connection during a step. One goroutine uses it, and its calls take effect in their
// order. What a transaction writes is durable when Commit returns nil.
//
// See [model.Tx] for its methods.
type Tx = model.Tx

// Querier runs statements, and commits them. Queries write ? for each argument, which is a string,
// an int64 or nil. A query sees the earlier writes of its own transaction.
//
// See [model.Querier] for its methods.
type Querier = model.Querier

// Definer reads and changes the definitions of tables. In a file, a change is durable with the
// transaction's commit. At a server it does not wait for a commit, and no rollback undoes it.
//
// See [model.Definer] for its methods.
type Definer = model.Definer

// RowWriter writes rows in a transaction, in their order. A table's Prepare must come before its
// first Write. No row is durable before the commit.
//
// See [model.RowWriter] for its methods.
type RowWriter = model.RowWriter

// FileTx is the Tx of a database in a file. A transaction is its only writer, and may change
// definitions.
//
// See [model.FileTx] for its methods.
type FileTx = model.FileTx

// ServerTx is the Tx of a server, where many transactions write at once. Only Lock and the locks
// of rows put them in order. The methods that ServerTx adds make nothing durable.
//
// See [model.ServerTx] for its methods.
type ServerTx = model.ServerTx

// OwnTable is one of the sink's own tables, with the statement that makes it.
type OwnTable = model.OwnTable

// Fault is a class of errors that the sink acts on.
//
// See [model.Fault] for its methods.
type Fault = model.Fault

// Faults. Other errors end the attempt.
const (
	// BadRow means that some row of a statement is at fault.
	BadRow = model.BadRow
	// Misfit means that the table cannot take the sink's rows.
	Misfit = model.Misfit
	// NoTable means that a statement names a table that is not there.
	NoTable = model.NoTable
	// Deadlock means that the server has ended the transaction in favour of another.
	Deadlock = model.Deadlock
	// LockWait means that a lock was not granted in time.
	LockWait = model.LockWait
	// Lost means that the connection broke. The last statement may have taken effect.
	Lost = model.Lost
)

// NoPartition marks the error of a row for which the table has no partition. It is a [BadRow],
// but the sink waits if the record would be dropped: the partition may only be late.
func NoPartition(err error) error { return writer.NoPartition(err) }

// NothingToKeep is the reason to refuse a row with an unchanged value, if its key is not stored.
func NothingToKeep(column string) error { return bykey.NothingToKeep(column) }

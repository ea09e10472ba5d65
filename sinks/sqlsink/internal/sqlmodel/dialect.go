package sqlmodel

import (
	"context"
	"errors"

	"forebay/internal/typed"
)

// Dialect holds everything that is specific to one kind of database. It must be safe for
// concurrent use if [Traits.Server] is true.
type Dialect interface {
	Syntax
	Converter
	Traits() Traits
	// Dial opens a connection. The mark lets [ServerTx.Evict] find that connection later.
	Dial(ctx context.Context, mark Mark) (Conn, error)
}

// Syntax quotes and validates the names and expressions that come from the operator's settings. It
// does no I/O, so its methods may be called in any order, even before Dial.
type Syntax interface {
	// Quote turns any name into an SQL identifier.
	Quote(name string) string
	// Qualify turns a table's name into an SQL identifier that includes the schema.
	Qualify(table string) string
	// CheckName returns an error if a table or a column cannot have this name. The error does not
	// quote the name.
	CheckName(name string) error
	// CheckUpdate rejects an expression that could escape from its position in a statement.
	CheckUpdate(expression string) error
}

// Converter maps column kinds to the database's types, and converts values to those types. It does
// no I/O. A column's type is always set before Fit is called with any of its values.
type Converter interface {
	// Type returns the type that the operator has declared. If declared is "", Type returns the
	// default type for the column's kind.
	Type(c *Column, declared string) (typed.Type, error)
	// Fit converts a non-NULL value in place to suit its column. If Fit returns an error, the sink
	// refuses the record.
	Fit(c *Column, v *typed.Value) error
}

// Alterer is an optional interface of a [Dialect]. It generates statements that the sink suggests
// to an operator.
type Alterer interface {
	// AlterTypeSQL returns the statement that changes the type of a stored column.
	AlterTypeSQL(t *Table, c *StoredColumn, typ string) string
	// AlterKeySQL returns the statement that replaces a table's primary key. The columns are
	// already quoted as identifiers.
	AlterKeySQL(t *Table, old *Index, columns []string) string
}

// Traits describes the capabilities and limits that differ between databases.
type Traits struct {
	// Where names the database in messages. Elsewhere names what the operator could choose instead,
	// such as "table or file".
	Where, Elsewhere string
	// Server is true if each [Tx] is a [ServerTx]. Otherwise each is a [FileTx].
	Server bool
	// AllClasses is true if Fit accepts every [typed.Class]. Otherwise, a mapping that does not use
	// fields passes only Bool, Int, Float, Text and Bytes to Fit.
	AllClasses bool
	// PerNode is true if the database belongs to one node.
	PerNode bool
	// Aborts is true if a failed statement aborts the transaction, unless Write was called with
	// careful set.
	Aborts bool
	// PartialUpdates is true if Write honors [Column.KeepsAbsent] and [Column.Preserved]. If it is
	// false, sqlsink.New rejects the settings preserve and absent = "keep".
	PartialUpdates bool
	// SoftDeletes is true if Write, CreateSQL and AddSQL honor [Column.MarksDeleted]. If it is
	// false, sqlsink.New rejects the setting softDelete.
	SoftDeletes bool
	// FloatJSON is true if the type json stores fractions and long numbers as floats.
	FloatJSON bool
	// Reserved is the name prefix that the database reserves for its own tables, or "".
	Reserved string
	// SystemColumns are names that no new column can have.
	SystemColumns []string
	// MaxColumns is the number of columns at which the sink stops adding columns to a table for a
	// record's fields. 0 means 500.
	MaxColumns int
	// Applied is the SQL expression for the newest applied batch, in a query of forebay_lanes.
	Applied string
	// CreatePositions is the statement that creates forebay_positions. If it is "", the sink stores
	// no positions. ReplacePositions is the clause that is appended to an INSERT so that it
	// overwrites the columns next and positions of an existing row.
	CreatePositions, ReplacePositions string
	// ChunkRows and ChunkBytes limit the size of a chunk, which is the set of rows that one step
	// writes. The last row may make a chunk exceed ChunkBytes.
	ChunkRows, ChunkBytes int
	// Explain adds advice to an error before the sink returns it. Explain may be nil.
	Explain func(error) error
}

// Mark identifies a connection on the server, so that another connection can terminate it.
type Mark struct {
	// Lane is the same for all connections of one lane of one sink, in every term.
	Lane string
	// Session distinguishes the connection from all others.
	Session string
}

// Conn is a connection to the database. Only one goroutine uses it at a time.
type Conn interface {
	// Begin starts a transaction whose commit is durable.
	Begin(ctx context.Context) error
	// Step runs op on the connection. When ctx ends, Step may return while op is still running, so
	// op must own everything that it accesses. Tests use the step's name to inject faults.
	Step(ctx context.Context, name string, op func(context.Context, Tx) error) error
	// Close closes the connection, which rolls back any open transaction. It does not wait for the
	// server.
	Close()
}

// Tx is the view of a connection that [Conn.Step] passes to its function, whether or not a
// transaction is open. A single goroutine uses a Tx, and calls take effect in the order in which
// they are made. A transaction's writes are durable when Commit returns nil.
type Tx interface {
	Querier
	Definer
	RowWriter
}

// Querier runs statements and commits them. A query has the placeholder ? for each argument, and
// each argument is a string, an int64 or nil. A query sees the earlier writes of its own
// transaction.
type Querier interface {
	// Exec runs a statement that returns no rows.
	Exec(ctx context.Context, query string, args ...any) error
	// Query returns each value as text, and NULL as "".
	Query(ctx context.Context, query string, args ...any) ([][]string, error)
	// Commit commits the transaction, and returns when all of its writes are durable. If the error
	// is [Lost], either all of the writes or none of them have taken effect.
	Commit(ctx context.Context) error
}

// Definer reads and changes table definitions. In a database file, a change becomes durable when
// the transaction commits. On a server, a change takes effect without a commit, and a rollback does
// not undo it.
type Definer interface {
	// Describe reads a table's definition, or returns nil if the table does not exist. If it is
	// called in a transaction, the definition must not change until that transaction ends.
	Describe(ctx context.Context, table string) (*Stored, error)
	// CreateSQL returns the statement that creates a table.
	CreateSQL(t *Table) string
	// AddSQL returns the statement that adds a column to a table.
	AddSQL(t *Table, c *Column) string
	// Define runs a statement from CreateSQL or AddSQL. On a server, it is called outside any
	// transaction, and it must also succeed if another lane has already made the same change.
	Define(ctx context.Context, statement string) error
}

// DefinitionLocker is an optional interface of a server's [Definer]. It serializes the changes that
// different lanes make to table definitions.
type DefinitionLocker interface {
	// LockDefinitions runs change while no other lane is inside LockDefinitions. It is called
	// outside any transaction. If it fails, the statements that change has run may be undone.
	LockDefinitions(ctx context.Context, change func() error) error
}

// Widener is an optional interface of a [Definer]. It lets the sink widen the type of a column.
type Widener interface {
	// Widen changes a stored column to the type of c, which can store all values of the current
	// type. It preserves the column's other attributes, and follows the rules of [Definer.Define].
	Widen(ctx context.Context, t *Table, c *Column) error
}

// RowWriter writes rows in a transaction, in the given order. Prepare must be called for a table
// before the first Write to that table. No row is durable before the commit.
type RowWriter interface {
	// Prepare makes a table ready for Write until the transaction ends. It may fail with [Misfit].
	Prepare(ctx context.Context, t *Table) error
	// Write writes rows in bulk. It applies the first n rows, with the same result as if they were
	// written one by one, and n is at least 1. If the error is a [BadRow], none of those n rows was
	// applied, and the transaction remains usable. A dialect that sets [Traits.Aborts] has to
	// guarantee this only if careful is true.
	//
	// A dialect that can identify the bad row may instead set its [Row.Refused] and continue.
	Write(ctx context.Context, t *Table, rows []*Row, careful bool) (n int, err error)
}

// KeyMatcher is an optional interface of a [RowWriter]. It looks up stored rows by key, which
// [Keep] requires if the mapping has a rest column.
type KeyMatcher interface {
	// KeySQL returns an SQL condition, without placeholders, that selects the stored row with the
	// same key as row.
	KeySQL(t *Table, row *Row) string
	// QueryByKeys is like [Querier.Query], for a query that contains conditions from KeySQL. If a
	// key causes an error, QueryByKeys fails in the same way as Write.
	QueryByKeys(ctx context.Context, query string, careful bool) ([][]string, error)
}

// FileTx is the [Tx] of a database that is stored in a file. A transaction is the only writer of
// the database, and may change table definitions.
type FileTx interface {
	Tx
	// MakeOwnTables creates or upgrades the sink's internal tables. It is the first call in the
	// transaction that claims the target, and its changes are durable when that transaction
	// commits.
	MakeOwnTables(ctx context.Context) error
	// CheckFile returns an error if the path no longer refers to the open file.
	CheckFile() error
	// Flush makes the commits of a killed process durable. It is called after a commit.
	Flush(ctx context.Context) error
}

// ServerTx is the [Tx] of a database server, where many transactions write concurrently. Only Lock
// and row locks order those transactions. None of the methods that ServerTx adds to Tx makes
// anything durable.
type ServerTx interface {
	Tx
	// OwnTables lists the sink's internal tables. The first is forebay_sinks.
	OwnTables() []OwnTable
	// Rollback ends the transaction and undoes its writes.
	Rollback(ctx context.Context) error
	// Lock acquires a named lock in this database, and holds it until the transaction ends.
	Lock(ctx context.Context, name string, shared bool) error
	// Evict terminates the connection of this lane that has the given [Mark.Session]. If session is
	// "", it terminates all other connections of the lane. It skips connections that the user has
	// no permission to terminate.
	Evict(ctx context.Context, session string) error
	// Try returns an error if the server does not accept the statements for a prepared table. It
	// writes no rows.
	Try(ctx context.Context, t *Table) error
}

// DurabilityChecker is an optional interface of a [ServerTx]. Every sink checks the same internal
// tables each time it opens, and AreDurable is much cheaper than describing them.
type DurabilityChecker interface {
	// AreDurable returns true only if all of the tables exist, and Describe would set
	// [Stored.Unfit] for none of them.
	AreDurable(ctx context.Context, tables []string) (bool, error)
}

// OwnTable is one of the sink's internal tables, with the statement that creates it.
type OwnTable struct{ Name, SQL string }

// Fault is a class of errors that the sink handles specially. A dialect classifies an error with
// [Fault.Mark].
type Fault uint8

// The classes of errors. An unclassified error fails the delivery attempt.
const (
	// BadRow means that one of the statement's rows caused the error.
	BadRow Fault = iota + 1
	// Misfit means that the table is incompatible with the sink's rows.
	Misfit
	// NoTable means that a statement names a table that does not exist.
	NoTable
	// Deadlock means that the server has aborted the transaction so that another one can continue.
	Deadlock
	// LockWait means that a lock was not granted in time.
	LockWait
	// Lost means that the connection broke. The last statement may have taken effect.
	Lost
)

// Mark wraps err so that it has this fault.
func (f Fault) Mark(err error) error { return &faultError{f, err} }

// Is reports whether err has this fault.
func (f Fault) Is(err error) bool {
	var e *faultError
	return errors.As(err, &e) && e.fault == f
}

type faultError struct {
	fault Fault
	err   error
}

func (e *faultError) Error() string { return e.err.Error() }

func (e *faultError) Unwrap() error { return e.err }

// IsTransient reports whether an error comes from a cancellation, a lost connection or a lock
// conflict. Such an error says nothing about the table, so the attempt must fail.
func IsTransient(ctx context.Context, err error) bool {
	isCanceled := err != nil && ctx.Err() != nil
	isConflict := Deadlock.Is(err) || LockWait.Is(err)
	return isCanceled || Lost.Is(err) || isConflict
}

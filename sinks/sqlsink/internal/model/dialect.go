package model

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
	// Dial makes a connection.
	Dial(ctx context.Context, mark Mark) (Conn, error)
}

// Syntax puts the operator's names and expressions into statements. It does no I/O, so its methods
// may be called in any order, also before Dial.
type Syntax interface {
	// Quote turns any name into an identifier. Qualify does so for a table, with its schema.
	Quote(name string) string
	Qualify(table string) string
	// CheckName says why a table or a column cannot have this name. Its error does not quote the
	// name.
	CheckName(name string) error
	// CheckUpdate refuses an expression that could escape from its place in a statement.
	CheckUpdate(expression string) error
}

// Converter turns kinds and values into those of the database. It does no I/O. A column has its
// type before Fit gets any of its values.
type Converter interface {
	// Type returns the type that the operator has declared. Without one, it returns the type for
	// the column's kind.
	Type(c *Column, declared string) (typed.Type, error)
	// Fit converts a value that is not NULL for its column. An error refuses the record.
	Fit(c *Column, v *typed.Value) error
}

// Alterer is an optional part of a Dialect. It gives statements for an operator.
type Alterer interface {
	// AlterTypeSQL gives a stored column another type.
	AlterTypeSQL(t *Table, c *StoredColumn, typ string) string
	// AlterKeySQL replaces a table's primary key. The columns are identifiers.
	AlterKeySQL(t *Table, old *Index, columns []string) string
}

// Traits are the facts in which databases differ.
type Traits struct {
	// Where names the database in messages. Elsewhere names the operator's alternative to it,
	// such as "table or file".
	Where, Elsewhere string
	// Server is true if each [Tx] is a [ServerTx]. Otherwise each is a [FileTx].
	Server bool
	// AllClasses is true if Fit takes every [typed.Class]. Otherwise a mapping without fields gives it
	// only Bool, Int, Float, Text and Bytes.
	AllClasses bool
	// PerNode is true if the database belongs to one node.
	PerNode bool
	// Aborts is true if a failed statement ends the transaction, unless Write was called with
	// careful set.
	Aborts bool
	// PartialUpdates is true if Write obeys [Column.KeepsAbsent] and [Column.Preserved]. Without it,
	// sqlsink.New refuses the settings preserve and absent = "keep".
	PartialUpdates bool
	// SoftDeletes is true if Write, CreateSQL and AddSQL obey [Column.MarksDeleted]. Without it, sqlsink.New
	// refuses the setting softDelete.
	SoftDeletes bool
	// FloatJSON is true if the type json stores fractions and long numbers as floats.
	FloatJSON bool
	// Reserved is a prefix of names that the database keeps for its own tables, or "".
	Reserved string
	// SystemColumns are names that no new column can have.
	SystemColumns []string
	// MaxColumns bounds the columns that fields make in one table. 0 means 500.
	MaxColumns int
	// Applied is the SQL for the newest applied batch, in a query of forebay_lanes.
	Applied string
	// CreatePositions is the statement that makes forebay_positions. With "" the sink stores no
	// positions. ReplacePositions ends an INSERT, so that it overwrites next and positions.
	CreatePositions, ReplacePositions string
	// ChunkRows and ChunkBytes bound the rows of one step.
	// The last row may take a chunk beyond its limit in bytes.
	ChunkRows, ChunkBytes int
	// Explain adds advice to an error that leaves the sink. It may be nil.
	Explain func(error) error
}

// Mark identifies a connection at the server, so that it can be ended from another one.
type Mark struct {
	// Lane is the same for all connections of one lane of one sink, in every term.
	Lane string
	// Session is unique.
	Session string
}

// Conn is one connection. One goroutine uses it at a time.
type Conn interface {
	// Begin starts a transaction whose commit is durable.
	Begin(ctx context.Context) error
	// Step runs op. It may return at the end of ctx while op goes on, so op must own what it
	// touches. Tests inject their faults by the step's name.
	Step(ctx context.Context, name string, op func(context.Context, Tx) error) error
	// Close ends the connection, and with it any transaction. It does not wait for a server.
	Close()
}

// Tx is a connection during a step. One goroutine uses it, and its calls take effect in their
// order. What a transaction writes is durable when Commit returns nil.
type Tx interface {
	Querier
	Definer
	RowWriter
}

// Querier runs statements, and commits them. Queries write ? for each argument, which is a string,
// an int64 or nil. A query sees the earlier writes of its own transaction.
type Querier interface {
	// Exec runs a statement that returns no rows.
	Exec(ctx context.Context, query string, args ...any) error
	// Query returns each value as text, and NULL as "".
	Query(ctx context.Context, query string, args ...any) ([][]string, error)
	// Commit ends the transaction, and returns when all its writes are durable. After [Lost]
	// either all of them or none have taken effect.
	Commit(ctx context.Context) error
}

// Definer reads and changes the definitions of tables. In a file, a change is durable with the
// transaction's commit. At a server it does not wait for a commit, and no rollback undoes it.
type Definer interface {
	// Describe reads a table's definition, or returns nil if there is no such table. In a
	// transaction, the definition then stays as it is.
	Describe(ctx context.Context, table string) (*Stored, error)
	// CreateSQL and AddSQL return the statements that make a table and add a column.
	CreateSQL(t *Table) string
	AddSQL(t *Table, c *Column) string
	// Define runs such a statement. A server gets it outside any transaction. There it succeeds
	// if another lane was faster.
	Define(ctx context.Context, statement string) error
}

// DefinitionLocker is an optional part of a server's Definer.
type DefinitionLocker interface {
	// LockDefinitions runs change while no other lane is inside this call. It is called outside any
	// transaction. If it fails, the definitions that change has made may be undone.
	LockDefinitions(ctx context.Context, change func() error) error
}

// Widener is an optional part of a Definer.
type Widener interface {
	// Widen gives a stored column the type of c, which holds all values of its present one. It
	// keeps all else about the column, and has the rules of Define.
	Widen(ctx context.Context, t *Table, c *Column) error
}

// RowWriter writes rows in a transaction, in their order. A table's Prepare must come before its
// first Write. No row is durable before the commit.
type RowWriter interface {
	// Prepare readies a table for Write, until the transaction ends. It may fail with [Misfit].
	Prepare(ctx context.Context, t *Table) error
	// Write is the bulk path. It applies the first n rows as if one by one, and n is at least 1.
	// With [BadRow] it has applied none of those n, and the transaction goes on. A dialect with
	// [Traits.Aborts] set promises that only if careful is true.
	//
	// A dialect that knows the bad row may instead set its Refused and go on.
	Write(ctx context.Context, t *Table, rows []*Row, careful bool) (n int, err error)
}

// KeyMatcher is an optional part of a RowWriter. [Keep] needs it beside a rest column.
type KeyMatcher interface {
	// KeySQL returns a condition without arguments, for the stored row that has a row's key.
	KeySQL(t *Table, row *Row) string
	// QueryByKeys is Query for such conditions. It fails like Write if a key is at fault.
	QueryByKeys(ctx context.Context, query string, careful bool) ([][]string, error)
}

// FileTx is the Tx of a database in a file. A transaction is its only writer, and may change
// definitions.
type FileTx interface {
	Tx
	// MakeOwnTables makes the sink's own tables, or brings them up to date. It comes first in the
	// transaction of a claim, and is durable with its commit.
	MakeOwnTables(ctx context.Context) error
	// CheckFile fails if the path no longer leads to the open file.
	CheckFile() error
	// Flush makes the commits of a killed process durable. It is called after a commit.
	Flush(ctx context.Context) error
}

// ServerTx is the Tx of a server, where many transactions write at once. Only Lock and the locks
// of rows put them in order. The methods that ServerTx adds make nothing durable.
type ServerTx interface {
	Tx
	// OwnTables lists the sink's own tables. The first is forebay_sinks.
	OwnTables() []OwnTable
	// Rollback ends the transaction, and undoes its rows.
	Rollback(ctx context.Context) error
	// Lock takes a named lock of this database, until the transaction ends.
	Lock(ctx context.Context, name string, shared bool) error
	// Evict ends the connection of this lane that has the [Mark.Session]. With "" it ends all
	// other connections of the lane. It skips those that the user may not end.
	Evict(ctx context.Context, session string) error
	// Try fails if the server does not accept the statements for a prepared table. It writes
	// no row.
	Try(ctx context.Context, t *Table) error
}

// DurabilityChecker is an optional part of a ServerTx. Every sink checks the same own tables each time
// that it opens, and AreDurable is much cheaper than describing them.
type DurabilityChecker interface {
	// AreDurable returns true only if all tables exist, and Describe would find none of them unfit.
	AreDurable(ctx context.Context, tables []string) (bool, error)
}

// OwnTable is one of the sink's own tables, with the statement that makes it.
type OwnTable struct{ Name, SQL string }

// Fault is a class of errors that the sink acts on.
type Fault uint8

// Faults. Other errors end the attempt.
const (
	// BadRow means that some row of a statement is at fault.
	BadRow Fault = iota + 1
	// Misfit means that the table cannot take the sink's rows.
	Misfit
	// NoTable means that a statement names a table that is not there.
	NoTable
	// Deadlock means that the server has ended the transaction in favour of another.
	Deadlock
	// LockWait means that a lock was not granted in time.
	LockWait
	// Lost means that the connection broke. The last statement may have taken effect.
	Lost
)

// Mark returns err with this fault.
func (f Fault) Mark(err error) error { return &faultError{f, err} }

// Is tells whether err has this fault.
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

// IsTransient tells whether an error says nothing about the table, so that the attempt must fail.
func IsTransient(ctx context.Context, err error) bool {
	isCanceled := err != nil && ctx.Err() != nil
	isConflict := Deadlock.Is(err) || LockWait.Is(err)
	return isCanceled || Lost.Is(err) || isConflict
}

package sqlsink

import "forebay/sinks/sqlsink/internal/model"

// Alteration is one change to an existing table.
type Alteration = model.Alteration

// Scope says how much work an ALTER TABLE may do.
type Scope = model.Scope

// The scopes.
const (
	// CatalogOnly allows no change that copies or checks the table's rows, or rebuilds an index.
	CatalogOnly = model.CatalogOnly
	// BriefRewrite allows any change.
	BriefRewrite = model.BriefRewrite
	// FullRewrite allows any change, and is the only scope to which AlterTimeLimit does not apply.
	FullRewrite = model.FullRewrite
)

// AlterTimeLimit bounds an ALTER TABLE that nobody has allowed to take long.
const AlterTimeLimit = model.AlterTimeLimit

// The errors of [LiveAlterer.Alter], which may be wrapped. The table is unchanged after each of them.
var (
	// ErrNeedsRewrite means that the change exceeds the scope [CatalogOnly].
	ErrNeedsRewrite = model.ErrNeedsRewrite
	// ErrTooSlow means that the statement was canceled at [AlterTimeLimit].
	ErrTooSlow = model.ErrTooSlow
	// ErrTableBusy means that a long transaction of another program is known to use the table.
	ErrTableBusy = model.ErrTableBusy
	// ErrAlterDenied means that the user is missing a privilege.
	ErrAlterDenied = model.ErrAlterDenied
)

// Assessment is what the catalog says about an [Alteration].
type Assessment = model.Assessment

// LiveAlterer is an optional part of a server's [Tx], whose dialect must be an [Alterer]. It changes
// tables that other programs are using. The sink uses it instead of Define and [Widener] for every
// change to an existing table.
type LiveAlterer = model.LiveAlterer

// Row is one record on its way into a table.
type Row = model.Row

// Dialect holds everything that is specific to one kind of database. It must be safe for
// concurrent use if [Traits.Server] is true.
type Dialect = model.Dialect

// Syntax puts the operator's names and expressions into statements. It does no I/O, so its methods
// may be called in any order, also before Dial.
type Syntax = model.Syntax

// Converter turns kinds and values into those of the database. It does no I/O. A column has its
// type before Fit gets any of its values.
type Converter = model.Converter

// Alterer is an optional part of a Dialect. It gives statements for an operator.
type Alterer = model.Alterer

// Traits are the facts in which databases differ.
type Traits = model.Traits

// Mark identifies a connection at the server, so that it can be ended from another one.
type Mark = model.Mark

// Conn is one connection. One goroutine uses it at a time.
type Conn = model.Conn

// Tx is a connection during a step. One goroutine uses it, and its calls take effect in their
// order. What a transaction writes is durable when Commit returns nil.
type Tx = model.Tx

// Querier runs statements, and commits them. Queries write ? for each argument, which is a string,
// an int64 or nil. A query sees the earlier writes of its own transaction.
type Querier = model.Querier

// Definer reads and changes the definitions of tables. In a file, a change is durable with the
// transaction's commit. At a server it does not wait for a commit, and no rollback undoes it.
type Definer = model.Definer

// DefinitionLocker is an optional part of a server's Definer.
type DefinitionLocker = model.DefinitionLocker

// Widener is an optional part of a Definer.
type Widener = model.Widener

// RowWriter writes rows in a transaction, in their order. A table's Prepare must come before its
// first Write. No row is durable before the commit.
type RowWriter = model.RowWriter

// KeyMatcher is an optional part of a RowWriter. [Keep] needs it beside a rest column.
type KeyMatcher = model.KeyMatcher

// FileTx is the Tx of a database in a file. A transaction is its only writer, and may change
// definitions.
type FileTx = model.FileTx

// ServerTx is the Tx of a server, where many transactions write at once. Only Lock and the locks
// of rows put them in order. The methods that ServerTx adds make nothing durable.
type ServerTx = model.ServerTx

// DurabilityChecker is an optional part of a ServerTx. Every sink checks the same own tables each time
// that it opens, and AreDurable is much cheaper than describing them.
type DurabilityChecker = model.DurabilityChecker

// OwnTable is one of the sink's own tables, with the statement that makes it.
type OwnTable = model.OwnTable

// Fault is a class of errors that the sink acts on.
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

// CheckExpression refuses text that could escape from its place in a statement, such as a second
// statement after a semicolon. quotes lists the characters that begin a quoted part, and
// parameters those that begin a parameter.
func CheckExpression(e, quotes, parameters string) error {
	return model.CheckExpression(e, quotes, parameters)
}

// CheckServerExpression is CheckExpression for a database in which a backslash can hide a quote.
func CheckServerExpression(e, quotes, parameters string) error {
	return model.CheckServerExpression(e, quotes, parameters)
}

// SplitType returns the name of an SQL type in lower case and without its arguments, and its first
// argument or 0. So "VARCHAR(20)" gives "varchar" and 20.
func SplitType(sql string) (name string, first int) {
	return model.SplitType(sql)
}

// List builds one text per column, and joins the texts with commas. It skips empty texts.
func List(columns []Column, each func(i int, c *Column) string) string {
	return model.List(columns, each)
}

// Column is one column that the sink fills.
type Column = model.Column

// Bad returns the error for one invalid setting.
func Bad(key, format string, args ...any) error {
	return model.Bad(key, format, args...)
}

// SameName compares two names, ignoring the case of ASCII letters.
func SameName(a, b string) bool {
	return model.SameName(a, b)
}

// LowerASCII puts the ASCII letters of s in lower case.
func LowerASCII(s string) string {
	return model.LowerASCII(s)
}

// Digest returns a short fingerprint of some names, for locks and marks.
func Digest(parts ...string) string {
	return model.Digest(parts...)
}

// Table is one table with the columns that the sink fills. If the table exists on a server, the
// columns take their names and types from its stored definition.
type Table = model.Table

// Stored is the definition of a table in the database.
type Stored = model.Stored

// StoredColumn is one column of a stored table.
type StoredColumn = model.StoredColumn

// Index is a unique index or an exclusion constraint.
type Index = model.Index

// Mode says what a record does to the table.
type Mode = model.Mode

// The modes.
const (
	// Insert adds a row.
	Insert = model.Insert
	// Upsert adds a row, or replaces the other columns of the row with its key.
	Upsert = model.Upsert
	// Accumulate adds a row, or changes the row with its key by the Update expressions.
	Accumulate = model.Accumulate
)

// Absent is a value of [Target.Absent].
type Absent = model.Absent

// The values of Absent.
const (
	// Keep leaves the column alone.
	Keep = model.Keep
	// Reset gives it its default, or else NULL.
	Reset = model.Reset
)

// Target holds the keys that all SQL sinks have. Each kind embeds it in its settings.
type Target = model.Target

// Defaults returns the default of each key.
func Defaults() Target {
	return model.Defaults()
}

// Convert gives a value the class of its column. It refuses a value that would change its meaning,
// such as a float with decimals for an Int. Servers would round or cut some of these silently.
func Convert(c *Column, v *Value) error {
	return model.Convert(c, v)
}

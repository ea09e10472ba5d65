package sqlmodel

import "context"

// NamesakeFinder is an optional interface of a [Definer]. It finds an existing table whose name is
// spelled differently from the configured one. The sink never writes to such a table, because the
// ledger is keyed by the name, so one table could end up with two owners.
type NamesakeFinder interface {
	// Namesake returns the spelling that was probably meant, as a value for [Target.Table], and an
	// explanation of how it differs. It returns "" if the table exists, or if no table has a
	// similar name.
	Namesake(ctx context.Context, table string) (meant, why string, err error)
}

// Pipeliner is an optional interface of a server's [Tx]. It sends several statements without
// waiting for the response to each. Both methods are called in a transaction.
type Pipeliner interface {
	// ExecAll runs the statements in order, as Exec would. It stops at the first error, and returns
	// the number of statements that succeeded.
	ExecAll(ctx context.Context, statements []Command) (succeeded int, err error)
	// WriteAll applies all rows of each write in order, as Write would if careful were false. After
	// an error, the caller must roll back the transaction.
	WriteAll(ctx context.Context, writes []TableWrite) error
}

// Regrouper is an optional interface of a [RowWriter] that needs a new statement wherever upserts and
// deletes alternate. The sink reorders the rows of different keys for it, where that is safe.
type Regrouper interface {
	// AreKeysIndependent returns true only if the order in which rows of different keys are written
	// to a prepared table has no effect.
	AreKeysIndependent(ctx context.Context, t *Table) (bool, error)
}

// Command holds the arguments of [Querier.Exec].
type Command struct {
	Query string
	Args  []any
}

// TableWrite holds consecutive rows of one table.
type TableWrite struct {
	Table *Table
	Rows  []*Row
	// CheckDeferred is true if deferrable constraints must be checked after these rows, as
	// [Deferrer.CheckDeferred] would check them.
	CheckDeferred bool
}

// Deferrer is an optional interface of a [RowWriter] that checks deferrable constraints only on
// request, and at the end of a Write with careful set. The sink requests the check before it
// commits, because at the commit it would be too late to refuse a row.
type Deferrer interface {
	// CheckDeferred checks the rows that were written since the last check. It fails in the same
	// way as a Write with careful set to false.
	CheckDeferred(ctx context.Context) error
}

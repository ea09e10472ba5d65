package model

import "context"

// NamesakeFinder is an optional part of a Definer. The sink never follows a name to a table of
// another spelling. The name is the key of the ledger, so one table could get two owners.
type NamesakeFinder interface {
	// Namesake returns the spelling that was probably meant, as a value for [Target.Table], and
	// how it differs. It returns "" if the table exists, or if nothing is like it.
	Namesake(ctx context.Context, table string) (meant, why string, err error)
}

// Pipeliner is an optional part of a server's Tx, which sends several statements without waiting
// for the response to each. Both methods are called in a transaction.
type Pipeliner interface {
	// ExecAll is Exec for each statement in order. It stops at the first error, and returns the
	// number of statements that succeeded.
	ExecAll(ctx context.Context, statements []Command) (succeeded int, err error)
	// WriteAll applies all rows of each write in order, as calls of Write that are not careful
	// would. After an error, the caller must roll back the transaction.
	WriteAll(ctx context.Context, writes []TableWrite) error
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
	// CheckDeferred is true if the work of [Deferrer.CheckDeferred] must follow these rows.
	CheckDeferred bool
}

// Deferrer is an optional part of a RowWriter. It checks deferrable constraints only when asked,
// and at the end of a careful Write. At the commit it would be too late to refuse a row.
type Deferrer interface {
	// CheckDeferred checks the rows since the last check. It fails like a Write that is not
	// careful.
	CheckDeferred(ctx context.Context) error
}

package sqlite

import (
	"context"
	"slices"

	"forebay/sinks/sqlsink"
)

var (
	_ sqlsink.KeySelector = dialect{}
	_ sqlsink.Indexer     = dialect{}
)

// KeyColumn implements a part of [sqlsink.KeySelector].
func (dialect) KeyColumn(t *sqlsink.Table, c *sqlsink.Column) string {
	if d, ok := t.Stored.Detail.(*detail); ok {
		return quote(c.Name) + d.collateKey(t, c.Name)
	}
	return quote(c.Name)
}

// KeyLiteral implements a part of [sqlsink.KeySelector]. SQLite does not parse every float exactly.
func (dialect) KeyLiteral(_ *sqlsink.Column, v *sqlsink.Value) string {
	if v.Class == sqlsink.Float {
		return ""
	}
	return literal(v)
}

// TailSQL orders a table's rows from the newest, for the rehearsal of a switch. A table with a primary
// key may lack row IDs.
func (dialect) TailSQL(t *sqlsink.Table) string {
	if slices.ContainsFunc(t.Stored.Unique, func(x sqlsink.Index) bool { return x.Primary }) {
		return ""
	}
	return " ORDER BY _rowid_ DESC"
}

// IndexedColumns implements a part of [sqlsink.Indexer].
func (dialect) IndexedColumns(ctx context.Context, tx sqlsink.Querier, table string) ([][]string, error) {
	return tx.Query(ctx, `SELECT x.name, coalesce(c.name, '') FROM pragma_index_list(?) x, pragma_index_info(x.name) c
		WHERE NOT x.partial ORDER BY x.name, c.seqno`, table)
}

// AddIndexSQL implements a part of [sqlsink.Indexer].
func (dialect) AddIndexSQL(t *sqlsink.Table, x sqlsink.Index) string {
	return "CREATE INDEX IF NOT EXISTS " + quote(x.Name) + " ON " + quote(t.Name) + " (" + x.List(quote) + ")"
}

// auditIndexSQL returns the statement that follows the one which creates a table, or "".
func auditIndexSQL(t *sqlsink.Table) string {
	if x, ok := t.AuditIndex(); ok {
		return "; " + dialect{}.AddIndexSQL(t, x)
	}
	return ""
}

package postgres

import (
	"context"
	"fmt"

	"forebay/sinks/sqlsink"
)

var (
	_ sqlsink.KeySelector = (*dialect)(nil)
	_ sqlsink.Indexer     = (*dialect)(nil)
)

// KeyColumn implements a part of [sqlsink.KeySelector].
func (*dialect) KeyColumn(t *sqlsink.Table, c *sqlsink.Column) string {
	return quote(c.Name) + collateKey(t, c)
}

// KeyLiteral implements a part of [sqlsink.KeySelector].
func (*dialect) KeyLiteral(c *sqlsink.Column, v *sqlsink.Value) string { return valueSQL(c, v) }

// TailSQL selects the rows in the last pages of a table, for the rehearsal of a switch. It lists every
// possible ctid, because a range of ctids causes a scan before PostgreSQL 14.
func (d *dialect) TailSQL(t *sqlsink.Table) string {
	const lastPages, rowsInPage = 128, 291
	if detailOf(t).partitioned {
		return ""
	}
	pages := "pg_relation_size(" + literal(d.Qualify(t.Name)) + ") / current_setting('block_size')::int"
	return fmt.Sprintf(" WHERE ctid = ANY (ARRAY(SELECT ('(' || page || ',' || item || ')')::tid"+
		" FROM generate_series(greatest(%s - %d, 0), %[1]s) page, generate_series(1, %[3]d) item)) ORDER BY ctid DESC", pages, lastPages, rowsInPage)
}

// IndexedColumns implements a part of [sqlsink.Indexer].
func (d *dialect) IndexedColumns(ctx context.Context, tx sqlsink.Querier, name string) ([][]string, error) {
	schema, table := d.placeOf(name)
	return tx.Query(ctx, `SELECT i.indexrelid, coalesce(a.attname, '') FROM pg_index i
		JOIN pg_class t ON t.oid = i.indrelid JOIN pg_namespace n ON n.oid = t.relnamespace
		JOIN pg_class x ON x.oid = i.indexrelid JOIN pg_am m ON m.oid = x.relam
		CROSS JOIN generate_series(0, i.indnkeyatts - 1) k
		LEFT JOIN pg_attribute a ON a.attrelid = t.oid AND a.attnum = i.indkey[k]
		WHERE n.nspname = ? AND t.relname = ? AND m.amname = 'btree' AND i.indisvalid AND i.indpred IS NULL ORDER BY 1, k`, schema, table)
}

// AddIndexSQL implements a part of [sqlsink.Indexer].
func (d *dialect) AddIndexSQL(t *sqlsink.Table, x sqlsink.Index) string {
	if detailOf(t).partitioned { // PostgreSQL cannot index it concurrently
		return "CREATE INDEX " + d.indexClause(t, x)
	}
	return "CREATE INDEX CONCURRENTLY " + d.indexClause(t, x)
}

// auditIndexSQL returns the statement that follows the one which creates a table, or "".
func (d *dialect) auditIndexSQL(t *sqlsink.Table) string {
	if x, ok := t.AuditIndex(); ok {
		return "; CREATE INDEX IF NOT EXISTS " + d.indexClause(t, x)
	}
	return ""
}

func (d *dialect) indexClause(t *sqlsink.Table, x sqlsink.Index) string {
	return quote(x.Name) + " ON " + d.Qualify(t.Name) + " (" + x.List(quote) + ")"
}

package mysql

import (
	"bytes"
	"context"

	"forebay/sinks/sqlsink"
)

var (
	_ sqlsink.KeySelector = (*dialect)(nil)
	_ sqlsink.Indexer     = (*dialect)(nil)
)

// KeyColumn implements a part of [sqlsink.KeySelector].
func (*dialect) KeyColumn(_ *sqlsink.Table, c *sqlsink.Column) string { return quote(c.Name) }

// KeyLiteral implements a part of [sqlsink.KeySelector]. A connection that writes no rows is in UTC.
func (*dialect) KeyLiteral(c *sqlsink.Column, v *sqlsink.Value) string {
	isPadded := c.Base == "binary" && 8*len(v.Bytes) != c.Bits
	if c.Class == sqlsink.Float || isPadded || (c.Base == "timestamp" && isZeroTimestamp(v)) {
		return ""
	}
	if c.Base == "char" { // the column drops trailing spaces, but a NO PAD collation compares them
		v = &sqlsink.Value{Class: v.Class, Bytes: bytes.TrimRight(v.Bytes, " ")}
	}
	return rounded(c, appendValue(nil, v))
}

// IndexedColumns implements a part of [sqlsink.Indexer].
func (*dialect) IndexedColumns(ctx context.Context, tx sqlsink.Querier, table string) ([][]string, error) {
	return tx.Query(ctx, `SELECT index_name, COALESCE(column_name, '') FROM information_schema.STATISTICS
		WHERE table_schema = DATABASE() AND table_name = ? AND index_type = 'BTREE' ORDER BY index_name, seq_in_index`, table)
}

// AddIndexSQL implements a part of [sqlsink.Indexer].
func (*dialect) AddIndexSQL(t *sqlsink.Table, x sqlsink.Index) string {
	return "ALTER TABLE " + quote(t.Name) + " ADD " + indexClause(x) + ", LOCK=NONE"
}

func indexClause(x sqlsink.Index) string {
	return "INDEX " + quote(x.Name) + " (" + x.List(quote) + ")"
}

package sqlsink

import (
	"context"
	"slices"

	"forebay/internal/base/preflight"
	"forebay/sinks/internal/audited"
)

// Indexer is an optional interface of a [Dialect]. It helps the sink check for the index that the
// continuous audit uses to find the rows in a range of offsets.
type Indexer interface {
	// IndexedColumns returns one row for each key column of a table's ordered, complete indexes. A
	// row holds the name of the index and the name of the column. The rows of one index are
	// adjacent, and in the order of its columns.
	IndexedColumns(ctx context.Context, tx Querier, table string) ([][]string, error)
	// AddIndexSQL returns the statement with which an operator adds the index to a table in use.
	AddIndexSQL(t *Table, x Index) string
}

// checkAuditIndex warns if the continuous audit would have to scan a stored table.
func (c *tableCheck) checkAuditIndex(ctx context.Context, t *Table, about preflight.Subject) {
	indexer, ok := c.layout.Dialect.(Indexer)
	wanted, isNeeded := t.AuditIndex()
	if !ok || !isNeeded {
		return
	}
	rows, err := indexer.IndexedColumns(ctx, c.tx, t.Name)
	if err != nil {
		about.Uncheckedf("cannot list the table's indexes: %v", err)
	} else if !hasOffsetIndex(t, c.layout.OriginIn(t.Columns), rows) {
		about.Warnf("has no index on its partition and offset columns, so the continuous audit has to scan the table, and verifies it less often as it grows. "+
			"To add the index, run: %s", indexer.AddIndexSQL(t, wanted))
	}
}

// hasOffsetIndex reports whether the audit can use one of the indexes in rows, which is the result
// of [Indexer.IndexedColumns]. An index is usable if the offset column is preceded only by columns
// that the audit compares for equality.
func hasOffsetIndex(t *Table, at audited.Origin, rows [][]string) bool {
	isNamed := func(name string, columns ...int) bool {
		return slices.ContainsFunc(columns, func(i int) bool { return i >= 0 && SameName(t.Columns[i].Name, name) })
	}
	unusable := map[string]bool{}
	for _, row := range rows {
		index, column := row[0], row[1]
		if isNamed(column, at.Offset) && !unusable[index] {
			return true
		}
		unusable[index] = unusable[index] || !isNamed(column, at.Topic, at.Partition)
	}
	return false
}

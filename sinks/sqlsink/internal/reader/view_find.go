package reader

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"forebay/internal/readback"
	"forebay/internal/typed"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

const (
	// viewedKeys is the number of keys in one query. SQLite limits the depth of an expression to 1,000.
	viewedKeys = 200
	// maxViewedBytes bounds the values that are read of one table.
	maxViewedBytes = 64 << 20
)

// tailSelector is an optional part of a Dialect.
type tailSelector interface {
	// TailSQL returns the clauses that select the physically last rows of a table, from the last one
	// backwards and without a scan. It returns "" if the table has no such order.
	TailSQL(t *sqlmodel.Table) string
}

// Find implements [readback.Viewer].
func (v *viewer) Find(ctx context.Context, name string, rows []*readback.RowView) (found readback.Found, err error) {
	t := v.tables[name]
	if t == nil || t.Stored == nil {
		return readback.Found{IsEmpty: t != nil}, nil
	}
	size, err := v.countUpTo(ctx, t, readback.NewestRows+1)
	if found.IsEmpty = size == 0; err != nil || found.IsEmpty || len(rows) == 0 {
		return found, err
	}
	keyed := v.keyed[t]
	found.IsMutable = t.Mode == sqlmodel.Upsert
	var clauses []string
	switch {
	case keyed != nil && isIndexed(keyed) && !slices.ContainsFunc(rows, lacksLocator):
		found.IsExhaustive, clauses = true, v.lookups(keyed, rows)
	case size <= readback.NewestRows:
		found.IsExhaustive, clauses = true, []string{limitNewest}
	case v.tailSQL(t) != "":
		clauses = []string{v.tailSQL(t) + limitNewest}
	default:
		found.Limit = fmt.Sprintf("table %q has more than %d rows, and no key or order by which to find the newest ones", name, readback.NewestRows)
	}
	if found.Rows, err = v.read(ctx, t, clauses); errors.Is(err, errTooWide) {
		found.IsExhaustive, err = false, nil
	}
	return found, err
}

var errTooWide = errors.New("the rows exceed maxViewedBytes")

// read sends a query for each clause. It returns the rows so far with errTooWide.
func (v *viewer) read(ctx context.Context, t *readTable, clauses []string) (rows []readback.RowView, err error) {
	size := 0
	take := func(values []typed.Value) error {
		for _, value := range values {
			size += len(value.Bytes)
		}
		if size > maxViewedBytes {
			return errTooWide
		}
		row, err := v.storedRow(t, values)
		rows = append(rows, row)
		return err
	}
	for i := 0; i < len(clauses) && err == nil; i++ {
		err = v.stream(ctx, t, v.selectSQL(t)+clauses[i], take)
	}
	return rows, err
}

var limitNewest = fmt.Sprint(" LIMIT ", readback.NewestRows)

func lacksLocator(row *readback.RowView) bool { return row.Locator == "" }

// isIndexed reports whether a unique index serves a lookup by the table's key.
func isIndexed(t *readTable) bool {
	return slices.ContainsFunc(t.Stored.Unique, func(index sqlmodel.Index) bool { return index.IsKeyOf(t.Table) })
}

func (v *viewer) lookups(keyed *readTable, rows []*readback.RowView) (clauses []string) {
	var keys []string
	for _, row := range rows {
		keys = append(keys, row.Locator)
	}
	slices.Sort(keys)
	for group := range slices.Chunk(slices.Compact(keys), viewedKeys) {
		clauses = append(clauses, " WHERE "+v.conditionFor(keyed, group))
	}
	return clauses
}

// tailSQL prefers a generated ID to the physical order, because new rows can fill the gaps of deleted ones.
func (v *viewer) tailSQL(t *readTable) string {
	for _, index := range t.Stored.Unique {
		if c := sqlmodel.FindStored(t.Stored, index.Columns[0]); index.Whole && c != nil && t.Stored.GeneratesID(c.Name) && c.Class == typed.Int {
			return " ORDER BY " + v.layout.Dialect.Quote(c.Name) + " DESC"
		}
	}
	if selector, ok := v.layout.Dialect.(tailSelector); ok {
		return selector.TailSQL(t.Table)
	}
	return ""
}

func (v *viewer) countUpTo(ctx context.Context, t *readTable, limit int) (count int, err error) {
	query := fmt.Sprintf("SELECT COUNT(*) FROM (SELECT 1 AS one FROM %s LIMIT %d) AS head", v.layout.Dialect.Qualify(t.Name), limit)
	err = v.stream(ctx, t, query, func(values []typed.Value) error {
		n, _ := wholeNumber(values[0])
		count = int(n)
		return nil
	})
	return count, err
}

func (v *viewer) stream(ctx context.Context, t *readTable, query string, each func([]typed.Value) error) error {
	if err := v.access(ctx, func(db TableReader) error { return db.Stream(ctx, query, each) }); err != nil {
		return fmt.Errorf("reading table %q in %s: %w", t.Name, v.layout.Traits.Where, err)
	}
	return nil
}

func (v *viewer) storedRow(t *readTable, values []typed.Value) (readback.RowView, error) {
	v.parse(t, values)
	row, err := v.identify(t, values, false)
	for i, value := range values {
		if sqlmodel.StoredOf(&t.Columns[i]) != nil {
			row.Values = append(row.Values, v.valueOf(t, i, value))
		}
	}
	return row, err
}

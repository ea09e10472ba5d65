package writer

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// maxMergedRows limits the keys in one query, because SQLite rejects an expression with 1,000
// terms.
const maxMergedRows = 256

// restMerger writes rows whose rest column must be merged with the stored value. It merges outside
// the database, because MySQL's JSON functions round numbers. Only the writing goroutine uses it.
type restMerger struct {
	layout *sqlmodel.Layout
	column int
	// window is the number of rows that the next query looks up. It adapts to the number of rows
	// that the dialect writes in one call.
	window  int
	objects bykey.RestMerger
}

// write is like [sqlmodel.RowWriter.Write], but first merges each row with the stored rest column.
func (m *restMerger) write(ctx context.Context, tx sqlmodel.Tx, rows []*sqlmodel.Row, careful bool) (int, error) {
	matcher, ok := tx.(sqlmodel.KeyMatcher)
	if !ok {
		return 1, sqlmodel.Misfit.Mark(fmt.Errorf(`%s does not support absent = "keep" together with mapping.rest`, m.layout.Traits.Where))
	}
	t := sqlmodel.InfoOf(rows[0]).Table
	keys := make([]string, min(len(rows), m.window))
	for i := range keys {
		keys[i] = matcher.KeySQL(t, rows[i])
	}
	stored, err := m.read(ctx, matcher, t, keys, careful)
	if err != nil {
		return len(keys), err
	}
	n, err := m.fill(rows, keys, stored)
	if n == 0 {
		return 1, sqlmodel.BadRow.Mark(err)
	}
	n, err = keyedWrite{m.layout, tx, matcher, careful}.write(ctx, rows[:n], keys[:n])
	m.window = min(2*n, maxMergedRows)
	return n, err
}

// read returns the stored rest column for each key. If a key is repeated, only its first position
// has the value.
func (m *restMerger) read(ctx context.Context, tx sqlmodel.KeyMatcher, t *sqlmodel.Table, keys []string, careful bool) ([][]byte, error) {
	column := m.layout.Dialect.Quote(t.Columns[m.column].Name)
	found, err := tx.QueryByKeys(ctx, "SELECT "+firstMatchSQL(slices.All(keys))+", "+column+" FROM "+m.layout.Dialect.Qualify(t.Name)+
		" WHERE "+column+" IS NOT NULL AND ("+strings.Join(keys, " OR ")+")", careful)
	stored := make([][]byte, len(keys))
	for _, row := range found {
		i, err := strconv.Atoi(row[0])
		if err != nil {
			return nil, err
		}
		stored[i] = []byte(row[1])
	}
	return stored, err
}

// firstMatchSQL returns an expression for the number of the first condition that a row meets.
func firstMatchSQL(conditions iter.Seq2[int, string]) string {
	var cases strings.Builder
	for i, condition := range conditions {
		fmt.Fprintf(&cases, " WHEN %s THEN %d", condition, i)
	}
	return "CASE" + cases.String() + " END"
}

// fill sets the rest column of the first n rows. It stops before a row that it refuses, and before
// a row whose value depends on whether the database applies an earlier row.
func (m *restMerger) fill(rows []*sqlmodel.Row, keys []string, stored [][]byte) (n int, refused error) {
	type state struct {
		rest []byte
		// known is true if the key will have this rest value whether or not the database applies
		// the key's earlier rows.
		known bool
	}
	// A row may be skipped because of its version, and a database file can reject individual rows.
	allApply := m.layout.Traits.Server && m.layout.Target.Version == ""
	byKey := map[string]state{}
	m.objects.Reset()
	for i, key := range keys {
		before, repeated := byKey[key]
		if !repeated {
			before.rest = stored[i]
		} else if !before.known && !allApply {
			return i, nil
		}
		after, err := m.fillRow(rows[i], before.rest)
		if err != nil {
			return i, err
		}
		byKey[key] = state{after, bytes.Equal(before.rest, after)}
	}
	return len(keys), nil
}

// fillRow applies a row's patch to a stored object, and returns the result.
func (m *restMerger) fillRow(row *sqlmodel.Row, stored []byte) ([]byte, error) {
	c, v := &sqlmodel.InfoOf(row).Table.Columns[m.column], &row.Values[m.column]
	*v = typed.Value{}
	if row.Delete && m.layout.Target.SoftDelete != "" {
		return stored, nil
	}
	if row.Delete {
		return nil, nil
	}
	if err := m.objects.Merge(stored, sqlmodel.InfoOf(row).RestPatch); err != nil {
		return nil, c.Refuse(bykey.ErrStoredRest)
	}
	*v = planning.RestValue(c, &m.objects.Builder)
	if v.IsNil() {
		return nil, nil
	}
	merged := v.Bytes
	return merged, planning.Fit(m.layout, c, v)
}

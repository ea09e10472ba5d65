package writer

import (
	"bytes"
	"context"
	"slices"
	"strconv"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// keyedWrite writes rows whose rest column was merged key by key. That merge is wrong if the table
// treats two differently spelled keys as equal, such as "ss" and "ß" under some collations. Only
// the database knows its collations, so keyedWrite queries it after the write, and undoes the write
// if two spellings matched the same stored row.
type keyedWrite struct {
	layout  *sqlmodel.Layout
	tx      sqlmodel.Tx
	matcher sqlmodel.KeyMatcher
	careful bool
}

// write is like [sqlmodel.RowWriter.Write]. keys holds the [sqlmodel.KeyMatcher.KeySQL] of each row.
func (w keyedWrite) write(ctx context.Context, rows []*sqlmodel.Row, keys []string) (int, error) {
	t := sqlmodel.InfoOf(rows[0]).Table
	for mayHaveEqualKeys(rows, keys) {
		if err := w.tx.Exec(ctx, "SAVEPOINT forebay_keys"); err != nil {
			return 0, err
		}
		n, err := w.tx.Write(ctx, t, rows, w.careful)
		distinct := n
		if err == nil {
			distinct, err = w.countDistinct(ctx, t, keys[:n])
		}
		survivesBadRow := w.careful || !w.layout.Traits.Aborts
		transactionSurvives := err == nil || (sqlmodel.BadRow.Is(err) && survivesBadRow)
		if !transactionSurvives {
			return n, err
		}
		if err := w.endSavepoint(ctx, rows[:n], err != nil || distinct < n); err != nil {
			return 0, err
		}
		if err != nil || distinct == n {
			return n, err
		}
		rows = rows[:distinct]
		keys = keys[:distinct]
	}
	return w.tx.Write(ctx, t, rows, w.careful)
}

func (w keyedWrite) endSavepoint(ctx context.Context, rows []*sqlmodel.Row, undo bool) error {
	if undo {
		if err := w.tx.Exec(ctx, "ROLLBACK TO SAVEPOINT forebay_keys"); err != nil {
			return err
		}
		for _, row := range rows {
			row.Refused = nil
		}
	}
	return w.tx.Exec(ctx, "RELEASE SAVEPOINT forebay_keys")
}

// countDistinct returns len(keys) if no stored row matches two of their spellings. Otherwise it
// returns the position of a key that equals an earlier one. A row that the write has deleted is not
// found, but then its rest column does not matter.
func (w keyedWrite) countDistinct(ctx context.Context, t *sqlmodel.Table, keys []string) (int, error) {
	var spellings []string
	var positions []int
	for i, key := range keys {
		if !slices.Contains(spellings, key) {
			spellings = append(spellings, key)
			positions = append(positions, i)
		}
	}
	first, last := firstMatchSQL(slices.All(spellings)), firstMatchSQL(slices.Backward(spellings))
	found, err := w.matcher.QueryByKeys(ctx, "SELECT "+first+", "+last+" FROM "+w.layout.Dialect.Qualify(t.Name)+
		" WHERE "+strings.Join(spellings, " OR "), w.careful)
	distinct := len(keys)
	for _, row := range found {
		if row[0] == row[1] {
			continue
		}
		later, err := strconv.Atoi(row[1])
		if err != nil {
			return 0, err
		}
		distinct = min(distinct, positions[later])
	}
	return distinct, err
}

// mayHaveEqualKeys reports whether differently spelled keys could belong to the same stored row.
func mayHaveEqualKeys(rows []*sqlmodel.Row, keys []string) bool {
	return slices.ContainsFunc(keys, func(key string) bool { return key != keys[0] }) && !hasCanonicalKeys(rows)
}

// hasCanonicalKeys reports whether the rows of one table have equal keys only if they spell them alike.
func hasCanonicalKeys(rows []*sqlmodel.Row) bool {
	t := sqlmodel.InfoOf(rows[0]).Table
	bytewise := !slices.ContainsFunc(t.Stored.Unique, func(x sqlmodel.Index) bool { return x.IsKeyOf(t) && !x.Bytewise })
	for i := range t.Columns {
		c := &t.Columns[i]
		if c.Key && slices.ContainsFunc(rows, func(r *sqlmodel.Row) bool { return !isCanonical(c.StoredType(), &r.Values[i], bytewise) }) {
			return false
		}
	}
	return true
}

// isCanonical reports whether v is in a canonical form for a column of type t. Two different
// canonical values are never equal in the database.
func isCanonical(t *typed.Type, v *typed.Value, bytewise bool) bool {
	switch v.Class {
	case typed.Int, typed.Bool, typed.Bytes, typed.Date:
		// MySQL pads a short value of BINARY with zeros, and adds a century to a short YEAR.
		isCompleted := (t.Base == "binary" && 8*len(v.Bytes) != t.Bits) || (t.Base == "year" && v.Int < 100)
		return v.Class == t.Class && !isCompleted
	case typed.Text:
		if t.Base == "uuid" {
			hasUsualDashes := len(v.Bytes) == 36 && bytes.Count(v.Bytes, []byte("-")) == 4
			return hasUsualDashes && sqlmodel.IsUUID(v.Bytes) && !bytes.ContainsAny(v.Bytes, "ABCDEF")
		}
		return t.Class == typed.Text && bytewise
	}
	return false
}

package mysql

import (
	"context"
	"errors"
	"slices"

	"forebay/internal/typed"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/sqlsink"
)

// assigning says how one statement treats a column's stored value.
type assigning uint8

const (
	always assigning = iota
	never
	// unlessNull is for rows in which NULL stands only for an absent value.
	unlessNull
)

// valueUse says which values some rows have in a column.
type valueUse struct{ absent, null, other bool }

func (u valueUse) with(v *sqlsink.Value) valueUse {
	return valueUse{u.absent || v.Class == typed.Absent, u.null || v.Class == typed.Null, u.other || !v.IsNil()}
}

// planAssignments sets s.assigning, and returns the rows at the front for which it is right.
func (s *statements) planAssignments(rows []*sqlsink.Row) []*sqlsink.Row {
	rows = s.withSameVersionUse(rows)
	if len(s.kept) == 0 {
		return rows
	}
	uses, n := make([]valueUse, len(s.Columns)), 0
	conflicts := func(i int) bool {
		u := uses[i].with(&rows[n].Values[i])
		return u.absent && (u.null || (u.other && !s.absentIsNull(i))) && !s.Columns[i].Preserved
	}
	for ; n < len(rows) && s.alike(rows[0], rows[n]) && (n == 0 || !s.lacksRequired(rows[n])) && !slices.ContainsFunc(s.kept, conflicts); n++ {
		for _, i := range s.kept {
			uses[i] = uses[i].with(&rows[n].Values[i])
		}
	}
	for _, i := range s.kept {
		switch u := uses[i]; {
		case s.Columns[i].Preserved, u.absent && !u.other:
			s.assigning[i] = never
		case u.absent:
			s.assigning[i] = unlessNull
		default:
			s.assigning[i] = always
		}
	}
	return rows[:n]
}

// withSameVersionUse returns the rows at the front of which either all keep the stored version, or none.
func (s *statements) withSameVersionUse(rows []*sqlsink.Row) []*sqlsink.Row {
	if s.version < 0 {
		return rows
	}
	n := 1
	for n < len(rows) && !rows[n].Delete && s.keepsVersion(rows[n]) == s.keepsVersion(rows[0]) {
		n++
	}
	return rows[:n]
}

// absentIsNull tells whether VALUES gives NULL for an absent value.
func (s *statements) absentIsNull(column int) bool {
	return !s.defaults[column] && column != s.serial && !detailOf(s.Stored).ordered
}

// findKept lists the columns that an absent value leaves alone.
func (s *statements) findKept() {
	s.assigning = make([]assigning, len(s.Columns))
	for i, c := range s.Columns {
		if !c.KeepsAbsent {
			continue
		}
		s.kept = append(s.kept, i)
		if slices.ContainsFunc(s.Stored.Columns, func(is sqlsink.StoredColumn) bool { return is.Name == c.Name && !is.Nullable && !is.HasDefault }) {
			s.required = append(s.required, i)
		}
	}
}

// keeps tells whether a row leaves a column of its stored row alone.
func (s *statements) keeps(row *sqlsink.Row, column int) bool {
	c := &s.Columns[column]
	return c.Preserved || (c.KeepsAbsent && row.Values[column].Class == typed.Absent) || (c.Version && s.keepsVersion(row))
}

// keepsVersion reports whether a row applies regardless of the stored version, and leaves it unchanged.
func (s *statements) keepsVersion(row *sqlsink.Row) bool {
	return s.version >= 0 && bykey.IsKeptVersion(&row.Values[s.version])
}

// isPartial tells whether the row that an INSERT proposes differs from the one that it would store.
func (s *statements) isPartial(row *sqlsink.Row) bool {
	return s.keepsVersion(row) || (!row.Delete && slices.ContainsFunc(s.kept, func(i int) bool { return s.keeps(row, i) }))
}

// lacksRequired tells whether an INSERT of a row would fail on NOT NULL before it finds a conflict.
func (s *statements) lacksRequired(row *sqlsink.Row) bool {
	return slices.ContainsFunc(s.required, func(i int) bool { return row.Values[i].Class == typed.Absent })
}

// errNoStoredRow tells that an update has found no row.
var errNoStoredRow = errors.New("no stored row has this key")

// KeySQL implements [sqlsink.KeyMatcher].
func (c *conn) KeySQL(t *sqlsink.Table, row *sqlsink.Row) string {
	s := t.Prepared.(*statements)
	s.offset = c.offset
	return string(s.appendKey(nil, row))
}

// QueryByKeys implements [sqlsink.KeyMatcher].
func (c *conn) QueryByKeys(ctx context.Context, query string, _ bool) ([][]string, error) {
	rows, err := c.raw.QueryContext(ctx, query, nil)
	if err != nil {
		return nil, classify(ctx, err, true)
	}
	return readTexts(ctx, rows, "")
}

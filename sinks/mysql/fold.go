package mysql

import (
	"context"
	"encoding/binary"
	"math"
	"slices"

	"forebay/sinks/internal/aggregate"
	"forebay/sinks/sqlsink"
)

// minSaved is the number of rows that a fold must save. Fewer are not worth the two queries of
// inspect.
const minSaved = 200

// fold combines the rows of each key in the mode accumulate. Its statement either fails, or has
// the effect of the rows one by one.
type fold struct {
	*statements
	// totals has an entry for each column, which is nil if the column does not accumulate.
	totals []*total
}

// writeFolded applies all rows in one statement with fewer updates. If done is false, it has
// applied none, and the caller sends them as they are. So only a record's own row can refuse it.
func (c *conn) writeFolded(ctx context.Context, s *statements, rows []*sqlsink.Row) (done bool, err error) {
	if s.Mode != sqlsink.Accumulate || len(rows) <= minSaved || s.sensitivity == seesEachUpdate {
		return false, nil
	}
	f := newFold(s)
	if f == nil || slices.ContainsFunc(rows, func(r *sqlsink.Row) bool { return r.Delete || !s.alike(rows[0], r) }) {
		return false, nil
	}
	groups := f.group(rows)
	if len(rows)-len(groups) < minSaved {
		return false, nil
	}
	if s.sensitivity == uninspected {
		s.sensitivity, err = c.inspect(ctx, s.Stored)
		if err != nil || s.sensitivity == seesEachUpdate {
			return false, err
		}
		if s.sensitivity == seesAnyChange {
			groups = f.group(rows)
		}
	}
	statement := f.sql(groups)
	if statement == nil {
		return false, nil
	}
	_, err = c.send(ctx, statement)
	if sqlsink.BadRow.Is(err) {
		return false, nil
	}
	return err == nil, err
}

// newFold returns nil if the settings or the known facts of the table rule a fold out.
func newFold(s *statements) *fold {
	if s.Stored.Triggers || slices.ContainsFunc(s.others, func(x sqlsink.Index) bool { return x.Concerns(s.Table) }) {
		return nil
	}
	f := &fold{statements: s, totals: make([]*total, len(s.Columns))}
	for i := range s.Columns {
		if s.Columns[i].Update == "" {
			continue
		}
		f.totals[i] = newTotal(&s.Columns[i])
		if f.totals[i] == nil {
			return nil
		}
	}
	return f
}

// group divides the rows into sets that can become one row each. The sets are in the order of
// their first rows. So the first values stay also where a collation makes two keys equal.
func (f *fold) group(rows []*sqlsink.Row) (groups [][]*sqlsink.Row) {
	const next = -1 // the following row begins a group
	index := map[string]int{}
	var identity []byte
	for _, row := range rows {
		identity = f.appendIdentity(identity[:0], row)
		at, seen := index[string(identity)]
		switch {
		case seen && at != next:
			groups[at] = append(groups[at], row)
			continue
		case !seen && f.sensitivity == seesAnyChange: // an update must follow the insert
			index[string(identity)] = next
		default:
			index[string(identity)] = len(groups)
		}
		groups = append(groups, []*sqlsink.Row{row})
	}
	return groups
}

// appendIdentity appends what the rows of a group have in common. Besides the key, that is each
// value which the server might refuse, because it sees only those of a group's first row.
func (f *fold) appendIdentity(b []byte, row *sqlsink.Row) []byte {
	for i, t := range f.totals {
		c, v := &f.Columns[i], &row.Values[i]
		switch {
		case t != nil && t.function == aggregate.Sum && f.sensitivity == seesAnyChange && isNegative(v):
			b = append(b, '-') // changes must not cancel out
		case t != nil, !c.Key && i != f.serial && surelyFits(c, v):
			b = append(b, '*')
		default:
			b = append(b, '=', byte(v.Class))
			b = binary.AppendVarint(b, v.Int)
			b = binary.AppendUvarint(b, math.Float64bits(v.Float))
			b = binary.AppendUvarint(b, uint64(len(v.Bytes)))
			b = append(b, v.Bytes...)
		}
	}
	return b
}

// sql returns the statement with a row for each group, or nil if their values rule a fold out.
func (f *fold) sql(groups [][]*sqlsink.Row) []byte {
	b := []byte(f.insert)
	var row sqlsink.Row
	for n, group := range groups {
		row.Values = append(row.Values[:0], group[0].Values...)
		for i, t := range f.totals {
			if t == nil {
				continue
			}
			value, ok := t.combine(group, i)
			if !ok {
				return nil
			}
			row.Values[i] = value
		}
		if n > 0 {
			b = append(b, ',')
		}
		b = f.appendRow(b, &row)
	}
	var guards []string
	for _, t := range f.totals {
		if t == nil || !t.hasBothSigns() {
			continue
		}
		guard, ok := t.headroom()
		if !ok {
			return nil
		}
		guards = append(guards, guard)
	}
	return append(b, f.onConflict(groups[0][0], guards...)...)
}

package postgres

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"forebay/internal/typed"
	"forebay/sinks/sqlsink"
)

// shape is what the rows of one COPY need from its statements.
type shape struct {
	t       *sqlsink.Table
	uses    []use
	deletes bool
	// direct is true if COPY fills the table itself.
	direct bool
}

// use says how the rows fill one column.
type use struct {
	columnDetail
	// Each of these is true if it holds for some row that does not delete. Without a default, an
	// absent value counts as a given NULL.
	given, absent, unchanged bool
	// kept is true if some row leaves the stored value alone by its absence, and set if some row
	// does not.
	kept, set bool
	// omitted is true if the statements leave the column to the table.
	omitted bool
}

// shapeOf returns the shape of the first n rows. Those are all rows, unless a column with a hidden
// default is absent in only some.
func shapeOf(t *sqlsink.Table, rows []*sqlsink.Row) (s *shape, n int) {
	d := detailOf(t)
	s = &shape{t: t, uses: make([]use, len(t.Columns)), direct: t.Mode == sqlsink.Insert && !d.noCopy}
	var hidden []int
	for i := range s.uses {
		s.uses[i].columnDetail = d.columns[t.Columns[i].Name]
		if s.uses[i].hidden {
			hidden = append(hidden, i)
		}
	}
	for ; n < len(rows) && !s.differs(rows[n], hidden); n++ {
		s.add(rows[n])
	}
	sent := 0
	for i := range s.uses {
		u, c := &s.uses[i], &t.Columns[i]
		u.omitted = u.absent && !u.given && !u.unchanged && !c.Key && !c.Version && (t.Mode == sqlsink.Insert || u.id)
		if !u.omitted {
			sent++
			s.direct = s.direct && !u.absent && !needsCast(c)
		}
	}
	s.direct = s.direct && sent > 0
	return s, n
}

// differs tells whether a row would make one of these columns both absent and given.
func (s *shape) differs(row *sqlsink.Row, columns []int) bool {
	return !row.Delete && slices.ContainsFunc(columns, func(i int) bool {
		if row.Values[i].Class == typed.Absent {
			return s.uses[i].given
		}
		return s.uses[i].absent
	})
}

func (s *shape) add(row *sqlsink.Row) {
	if row.Delete {
		s.deletes = true
		return
	}
	for i := range row.Values {
		u, class := &s.uses[i], row.Values[i].Class
		if class == typed.Absent && s.t.Columns[i].KeepsAbsent {
			u.kept = true
		} else {
			u.set = true
		}
		switch {
		case class == typed.Unchanged:
			u.unchanged = true
		case class == typed.Absent && (u.hidden || u.defaultSQL != ""):
			u.absent = true
		default:
			u.given = true
		}
	}
}

// list is [sqlsink.List] for the columns that are not omitted.
func (s *shape) list(each func(i int, c *sqlsink.Column) string) string {
	return sqlsink.List(s.t.Columns, func(i int, c *sqlsink.Column) string {
		if s.uses[i].omitted {
			return ""
		}
		return each(i, c)
	})
}

// version returns the index of the version's column, or -1.
func (s *shape) version() int {
	return slices.IndexFunc(s.t.Columns, func(c sqlsink.Column) bool { return c.Version })
}

// concerns tells whether the rows' own values can cause a conflict in an index.
func (s *shape) concerns(x sqlsink.Index) bool {
	for i, u := range s.uses {
		if (!u.omitted || !u.id) && slices.Contains(x.Columns, s.t.Columns[i].Name) {
			return true
		}
	}
	return slices.Contains(x.Columns, "")
}

// contested tells whether rows of different keys can conflict in an index.
func (s *shape) contested(x sqlsink.Index) bool {
	return s.concerns(x) && slices.ContainsFunc(s.t.Columns, func(c sqlsink.Column) bool {
		return c.Key && !slices.Contains(x.Columns, c.Name)
	})
}

// blamesTable tells whether a duplicate in the named index is a value that the table has given.
func (s *shape) blamesTable(index string) bool {
	stored, d := s.t.Stored, detailOf(s.t)
	if !stored.Triggers && !slices.ContainsFunc(stored.Unique, s.concerns) {
		return true
	}
	return !d.triggers && slices.ContainsFunc(stored.Unique, func(x sqlsink.Index) bool {
		return x.Name == index && !s.concerns(x) && d.columns[x.Columns[0]].id
	})
}

// ordered tells whether an upsert must apply its rows one by one. Otherwise the deletes and then
// one row for each key have the same effect.
func (s *shape) ordered() bool {
	t, d := s.t, detailOf(s.t)
	if t.Mode != sqlsink.Upsert {
		return false
	}
	for i, u := range s.uses {
		if u.unchanged || (!t.Columns[i].Key && !u.omitted && (u.always || (u.id && u.absent))) {
			return true
		}
		// The last row of a key then does not say all. And an INSERT checks the row that it
		// proposes, with its defaults, before it finds the stored one.
		if (u.set && (u.kept || t.Columns[i].Preserved)) || (u.kept && (u.required || u.domain || d.checks)) {
			return true
		}
	}
	return d.triggers || slices.ContainsFunc(t.Stored.Unique, s.contested) ||
		(s.deletes && (d.cyclic || t.IgnoreDuplicates || s.version() >= 0))
}

// thin leaves out rows of an ordered upsert that have no effect, because updating one row n times
// takes time in proportion to n². Such a row lies between two others of its key. It changes no
// value that another row could notice, and the next one replaces or takes over all that it sets.
func (s *shape) thin(rows []*sqlsink.Row) []*sqlsink.Row {
	noticed, ok := s.noticed()
	if !ok {
		return rows
	}
	type previous struct {
		at    int
		quiet bool
	}
	kept, last := slices.Clone(rows), map[string]previous{}
	var key []byte
	// Moving a value to a later row is wrong if a row in between spells the same key differently.
	mayMove := s.spellsKeysOneWay()
	for at, row := range rows {
		key = s.appendKey(key[:0], row)
		if row.Delete {
			delete(last, string(key))
			continue
		}
		p, follows := last[string(key)]
		before := rows[p.at]
		if p.quiet && s.replaces(row, kept[p.at]) {
			if whole := s.completed(row, kept[p.at]); mayMove || whole == row {
				kept[at], kept[p.at] = whole, nil
			}
		}
		last[string(key)] = previous{at, follows && !slices.ContainsFunc(noticed, func(i int) bool {
			return !same(&row.Values[i], &before.Values[i])
		})}
	}
	return slices.DeleteFunc(kept, func(r *sqlsink.Row) bool { return r == nil })
}

// spellsKeysOneWay tells whether appendKey gives the same bytes for all values that the table treats
// as one key.
func (s *shape) spellsKeysOneWay() bool {
	collated := slices.ContainsFunc(s.t.Stored.Unique, func(x sqlsink.Index) bool { return x.IsKeyOf(s.t) && !x.Bytewise })
	return !collated && !slices.ContainsFunc(s.t.Columns, func(c sqlsink.Column) bool {
		rounds := c.Class == sqlsink.Decimal || c.Class == sqlsink.Float || (c.Base == "timestamp" && c.Places < 6)
		return c.Key && (rounds || c.Class == sqlsink.JSON || (c.Class == sqlsink.Other && c.Base != "uuid"))
	})
}

// noticed lists the columns through which a row can decide the fate of another. ok is false if
// there may be other ways.
func (s *shape) noticed() (columns []int, ok bool) {
	d := detailOf(s.t)
	if slices.Contains(d.indexed, "") {
		return nil, false
	}
	for i, u := range s.uses {
		if c := &s.t.Columns[i]; !c.Key && !u.omitted && (u.id || slices.Contains(d.indexed, c.Name)) {
			columns = append(columns, i)
		}
	}
	return columns, !d.triggers && (!d.cyclic || !s.deletes) && (s.version() < 0 || columns == nil)
}

// replaces tells whether a row can stand for the one before too.
func (s *shape) replaces(row, before *sqlsink.Row) bool {
	for i := range row.Values {
		v, old, c := &row.Values[i], &before.Values[i], &s.t.Columns[i]
		counts := v.Class == old.Class && (v.Class == typed.Int || v.Class == typed.Time || v.Class == typed.Local)
		switch {
		case v.Class == typed.Unchanged && old.Class != typed.Unchanged, c.Key && v.IsNil(), c.Version && (!counts || v.Int < old.Int):
			return false
		case c.KeepsAbsent && v.Class == typed.Absent && old.Class != typed.Absent && s.version() >= 0:
			return false // the stored version may hold back only the row before
		}
	}
	return true
}

// completed returns a row with the values of the one before that it would leave alone.
func (s *shape) completed(row, before *sqlsink.Row) *sqlsink.Row {
	whole := row
	for i := range row.Values {
		if !s.uses[i].kept || row.Values[i].Class != typed.Absent || before.Values[i].Class == typed.Absent {
			continue
		}
		if whole == row {
			whole = &sqlsink.Row{Values: slices.Clone(row.Values)}
		}
		whole.Values[i] = before.Values[i]
	}
	return whole
}

func (s *shape) appendKey(b []byte, row *sqlsink.Row) []byte {
	for i := range row.Values {
		v := &row.Values[i]
		c := &s.t.Columns[i]
		if !c.Key {
			continue
		}
		text := v.Bytes
		if c.Base == "uuid" {
			if id, ok := typed.ParseUUID(bytes.Trim(text, "{}")); ok {
				text = id[:]
			}
		}
		b = binary.AppendUvarint(binary.AppendVarint(b, v.Int), math.Float64bits(v.Float))
		b = append(binary.AppendUvarint(b, uint64(len(text))), text...)
	}
	return b
}

func same(a, b *sqlsink.Value) bool {
	return a.Class == b.Class && a.Int == b.Int && a.Float == b.Float && bytes.Equal(a.Bytes, b.Bytes)
}

package mysql

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"forebay/internal/typed"
	"forebay/sinks/sqlsink"
)

// statements builds the SQL for the rows of one table.
type statements struct {
	*sqlsink.Table
	// name is the table's identifier. insert is the text before the rows.
	name, insert string
	// order lists the columns in the order of their assignments.
	order []int
	// version, serial and the flag of soft deletes are the indexes of those columns, or -1.
	version, serial, flag int
	// ids lists the columns whose generated values identify a row.
	ids []int
	// defaults tells for each column whether DEFAULT stands for an absent value.
	defaults []bool
	// kept lists the columns with KeepsAbsent, and required those of them that a new row needs.
	kept, required []int
	// assigning has the plan of the current statement for each column.
	assigning []assigning
	// others lists the unique indexes in which a row can meet that of another key.
	others []sqlsink.Index
	// offset is that of the session, in which the server reads the literal of a TIMESTAMP.
	offset time.Duration
	// sensitivity is known once a fold has needed it.
	sensitivity sensitivity
	// seesTriggers is nil until AreKeysIndependent has asked the server.
	seesTriggers *bool
}

// Prepare implements [sqlsink.Tx].
func (c *conn) Prepare(_ context.Context, t *sqlsink.Table) error {
	order, err := updateOrder(c.settings.Update)
	if err != nil {
		return err
	}
	s := &statements{Table: t, name: quote(t.Stored.Name), version: -1, serial: -1, flag: t.FlagColumn()}
	names := sqlsink.List(t.Columns, func(_ int, c *sqlsink.Column) string { return quote(c.Name) })
	s.insert = "INSERT INTO " + s.name + " (" + names + ") VALUES "
	for i, column := range t.Columns {
		if column.Version { // the other assignments must see the stored version
			s.version, order = i, append(order, strings.ToLower(column.Name))
		}
		if column.Name == detailOf(t.Stored).serial {
			s.serial = i
		}
		if i == s.serial || t.Stored.GeneratesID(column.Name) {
			s.ids = append(s.ids, i)
		}
		hasDefault := slices.ContainsFunc(t.Stored.Columns, func(c sqlsink.StoredColumn) bool { return c.Name == column.Name && c.HasDefault })
		// A serial's is 0.
		s.order, s.defaults = append(s.order, i), append(s.defaults, hasDefault && i != s.serial)
	}
	rank := func(i int) int { return slices.Index(order, strings.ToLower(t.Columns[i].Name)) }
	slices.SortStableFunc(s.order, func(a, b int) int { return rank(a) - rank(b) })
	s.others = slices.DeleteFunc(slices.Clone(t.Stored.Unique), func(x sqlsink.Index) bool { return t.Mode != sqlsink.Insert && x.Covers(t) })
	s.findKept()
	t.Prepared = s
	return nil
}

// generates tells whether a row leaves an id to the table.
func (s *statements) generates(row *sqlsink.Row, i int) bool {
	return (i == s.serial && row.Values[i].IsNil()) || (row.Values[i].Class == typed.Absent && slices.Contains(s.ids, i))
}

// overflow fails a statement if 1 is added to it. The server's message quotes it.
const overflow = "18446744073709551615 + "

// onConflict returns the text after the rows. They all generate the same ids as first, and
// keep the stored version if first does.
//
// MySQL updates the row that conflicts in any unique index. So the first assignment fails the
// statement if that row has another key, or does not meet the conditions in guards.
func (s *statements) onConflict(first *sqlsink.Row, guards ...string) string {
	if s.Mode == sqlsink.Insert {
		return ""
	}
	var key string
	var same, sets []string
	for _, i := range s.order {
		c := &s.Columns[i]
		name := quote(c.Name)
		if c.Key {
			key, same = name, append(same, name+" <=> VALUES("+name+")")
		} else if value := s.assignment(first, i); value != "" && !s.generates(first, i) {
			sets = append(sets, name+" = "+value)
		}
	}
	if len(s.others) > 0 {
		guards = append(same, guards...)
	}
	if len(guards) > 0 {
		sets = slices.Insert(sets, 0, key+" = IF("+overflow+"IF("+strings.Join(guards, " AND ")+", 0, 1), "+key+", NULL)")
	} else if len(sets) == 0 {
		sets = []string{key + " = " + key}
	}
	return " ON DUPLICATE KEY UPDATE " + strings.Join(sets, ", ")
}

// assignment returns the SQL for a column's new value in a stored row, or "" if it stays. first is
// the first row of the statement.
func (s *statements) assignment(first *sqlsink.Row, column int) string {
	c := &s.Columns[column]
	name := quote(c.Name)
	value := "VALUES(" + name + ")"
	if s.assigning[column] == unlessNull {
		value = "COALESCE(" + value + ", " + name + ")"
	}
	update, _ := translate(c.Update)
	switch {
	case c.MayBeUnset:
		return "IF(" + name + " IS NULL, VALUES(" + name + "), (" + update + "))"
	case c.Update != "":
		return "(" + update + ")"
	case s.Mode != sqlsink.Upsert || s.IgnoreDuplicates || s.assigning[column] == never:
		return ""
	case column == s.version && s.keepsVersion(first):
		return ""
	case s.version >= 0 && !s.keepsVersion(first):
		version := quote(s.Columns[s.version].Name)
		return "IF(" + version + " IS NULL OR " + version + " <= VALUES(" + version + "), " + value + ", " + name + ")"
	}
	return value
}

// appendRow appends (1,'a') for an insert, and the condition for a delete.
func (s *statements) appendRow(b []byte, row *sqlsink.Row) []byte {
	if row.Delete {
		return s.appendNotNewer(s.appendKey(b, row), row)
	}
	b = append(b, '(')
	for i := range row.Values {
		if i > 0 {
			b = append(b, ',')
		}
		b = s.appendCell(b, row, i)
	}
	return append(b, ')')
}

func (s *statements) appendCell(b []byte, row *sqlsink.Row, i int) []byte {
	c, v := &s.Columns[i], &row.Values[i]
	switch {
	case v.Class == typed.Unchanged:
		return append(b, quote(c.Name)...)
	case v.Class == typed.Absent && s.defaults[i]:
		return append(b, "DEFAULT"...)
	case v.Class == typed.Absent:
		return append(b, "NULL"...)
	case v.Class == typed.Time && c.Base == "timestamp":
		return appendValue(b, &sqlsink.Value{Class: typed.Time, Int: v.Int + s.offset.Microseconds()})
	}
	return appendValue(b, v)
}

// appendKey appends `k`=1 AND `l`='a'. It rounds each value as the column does, because the
// condition must find the row that an INSERT of those values would update.
func (s *statements) appendKey(b []byte, row *sqlsink.Row) []byte {
	and := ""
	for i := range s.Columns {
		if c := &s.Columns[i]; c.Key {
			b, and = append(b, and+quote(c.Name)+"="+rounded(c, s.appendCell(nil, row, i))...), " AND "
		}
	}
	return b
}

// appendNotNewer adds to a condition that the stored version does not exceed the row's.
func (s *statements) appendNotNewer(b []byte, row *sqlsink.Row) []byte {
	if s.version < 0 || s.keepsVersion(row) || (row.Delete && row.Values[s.version].IsNil()) {
		return b
	}
	name := quote(s.Columns[s.version].Name)
	if row.Values[s.version].IsNil() {
		return append(b, " AND "+name+" IS NULL"...)
	}
	version := rounded(&s.Columns[s.version], s.appendCell(nil, row, s.version))
	return append(b, " AND ("+name+" IS NULL OR "+name+"<="+version+")"...)
}

// rounded returns the SQL for what a column would store of a literal.
func rounded(c *sqlsink.Column, literal []byte) string {
	switch c.Base {
	case "datetime", "timestamp":
		return fmt.Sprintf("CAST(%s AS DATETIME(%d))", literal, c.Places)
	case "time":
		return fmt.Sprintf("CAST(%s AS TIME(%d))", literal, c.Places)
	case "decimal":
		return fmt.Sprintf("CAST(%s AS DECIMAL(65,%d))", literal, c.Places)
	}
	return string(literal)
}

// updateSQL returns the statement that applies an upsert to the stored row of its key. It is nil
// if there is nothing to change.
func (s *statements) updateSQL(row *sqlsink.Row) (b []byte) {
	before := "UPDATE " + s.name + " SET "
	for i := range s.Columns {
		if c := &s.Columns[i]; !c.Key && !s.generates(row, i) && !s.keeps(row, i) && !s.IgnoreDuplicates {
			b, before = s.appendCell(append(b, before+quote(c.Name)+"="...), row, i), ","
		}
	}
	if b == nil {
		return nil
	}
	return s.appendNotNewer(s.appendKey(append(b, " WHERE "...), row), row)
}

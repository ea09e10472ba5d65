package sqlite

import (
	"fmt"
	"slices"
	"strings"

	"forebay/sinks/sqlsink"
)

// column is one column of the table that the sink fills.
type column struct {
	name string
	// kind is INTEGER, REAL, TEXT, BLOB or ANY.
	kind    string
	key     bool
	notNull bool
	// update is the expression for Accumulate. If it is "", the first value stays.
	update string
	// mayBeUnset is [sqlsink.Column.MayBeUnset].
	mayBeUnset bool
	// keepsAbsent, preserved and marksDeleted are those of [sqlsink.Column].
	keepsAbsent, preserved, marksDeleted bool
	// comment stands behind the name in the definition, which SQLite stores as it is written.
	comment string
	// fallback is the SQL for the stored column's default, or "".
	fallback string
	// collate follows a key column in a comparison, or is "".
	collate string
	// id is true if the table generates the column to identify a row. rowID is true if it does so
	// even for NULL.
	id, rowID bool
}

// table describes the destination table and builds its statements.
type table struct {
	name string
	mode Mode
	cols []column
	// strict is true for a STRICT table. Only version 0.2 makes those.
	strict bool

	// version is the index of the version's column, or -1.
	version          int
	ignoreDuplicates bool

	// insert and remove are the prepared statements. remove is nil if nothing deletes.
	insert, remove statement
	// sparse and lookup are prepared when the first row needs them.
	sparse, lookup statement
	// widened holds the columns that the open transaction has changed.
	widened []column
}

// tableOf returns SQLite's view of a table.
func tableOf(from *sqlsink.Table) *table {
	t := &table{name: from.Name, mode: from.Mode, ignoreDuplicates: from.IgnoreDuplicates}
	t.version = slices.IndexFunc(from.Columns, func(c sqlsink.Column) bool { return c.Version })
	for i := range from.Columns {
		t.cols = append(t.cols, columnOf(&from.Columns[i]))
	}
	if from.Stored == nil {
		return t
	}
	if d, ok := from.Stored.Detail.(*detail); ok {
		t.strict = d.strict
		for i := range t.cols {
			c := &t.cols[i]
			c.fallback, c.id = d.defaults[sqlsink.LowerASCII(c.name)], from.Stored.GeneratesID(c.name)
			c.rowID = sqlsink.SameName(c.name, d.rowID)
			c.collate = d.collateKey(from, c.name)
		}
	}
	return t
}

func columnOf(c *sqlsink.Column) column {
	return column{
		name: c.Name, kind: c.SQL, key: c.Key, notNull: c.NotNull(), update: c.Update, mayBeUnset: c.MayBeUnset, comment: c.Comment,
		keepsAbsent: c.KeepsAbsent, preserved: c.Preserved, marksDeleted: c.MarksDeleted,
	}
}

// quote turns any name into an SQL identifier.
func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// createSQL returns the statement that makes the table.
//
// Key columns are NOT NULL, because SQLite treats each NULL as a different key. Accumulated
// columns are too, because a total plus NULL is NULL. CHECK replaces STRICT, because SQLite before
// 3.37 cannot read a file that has a STRICT table.
func (t *table) createSQL() string {
	var b strings.Builder
	fmt.Fprintf(&b, "CREATE TABLE %s (", quote(t.name))
	var keys []string
	for i, c := range t.cols {
		if i > 0 {
			b.WriteString(", ")
		}
		b.WriteString(t.definition(c))
		if c.key {
			keys = append(keys, quote(c.name))
		}
	}
	if len(keys) > 0 {
		fmt.Fprintf(&b, ", PRIMARY KEY (%s)", strings.Join(keys, ", "))
	}
	b.WriteString(")")
	if t.strict {
		b.WriteString(" STRICT")
	}
	return b.String()
}

// definition returns a column as it stands in CREATE TABLE and ADD COLUMN.
func (t *table) definition(c column) string {
	sql := quote(c.name)
	if c.comment != "" {
		sql += " /* " + c.comment + " */"
	}
	if t.strict || c.kind != "ANY" { // without STRICT, ANY would turn "007" into a number
		sql += " " + c.kind
	}
	if c.marksDeleted {
		sql += " NOT NULL DEFAULT 0"
	} else if c.notNull {
		sql += " NOT NULL"
	}
	if !t.strict && c.kind != "ANY" {
		sql += " CHECK (" + c.check() + ")"
	}
	return sql
}

// commentIn finds the comment of a column in the statement that SQLite has stored for its table.
func commentIn(statement, column string) string {
	for _, before := range []string{"(", ", "} {
		if _, after, found := strings.Cut(statement, before+quote(column)+" /* "); found {
			comment, _, _ := strings.Cut(after, " */")
			return comment
		}
	}
	return ""
}

// check returns SQL that is true for NULL and for a value of the column's type.
func (c *column) check() string {
	return fmt.Sprintf("typeof(%s) IN ('%s', 'null')", quote(c.name), strings.ToLower(c.kind))
}

// insertSQL returns the statement that applies one row.
//
// OR ABORT overrides the conflict rules of the table's own constraints. ROLLBACK would end the
// transaction midway, and IGNORE would lose the row silently. With ABORT only the row fails, and
// the sink refuses it.
func (t *table) insertSQL() string { return t.writeSQL(false) }

// deleteSQL returns the statement that removes a row, or marks it as deleted.
func (t *table) deleteSQL() string {
	flag := slices.IndexFunc(t.cols, func(c column) bool { return c.marksDeleted })
	if flag < 0 {
		return "DELETE" + t.fromKey()
	}
	sets := quote(t.cols[flag].name) + " = 1"
	if t.version >= 0 {
		sets += fmt.Sprintf(", %s = coalesce(?%d, %[1]s)", quote(t.cols[t.version].name), t.version+1)
	}
	return "UPDATE OR ABORT " + quote(t.name) + " SET " + sets + t.whereKey()
}

func (t *table) writeSQL(sparse bool) string {
	var names, marks, keys, sets []string
	for i, c := range t.cols {
		n := quote(c.name)
		names, marks = append(names, n), append(marks, "?")
		if sparse {
			marks[i] = t.sparseSQL(i)
		}
		switch {
		case c.key:
			keys = append(keys, n)
		case t.ignoreDuplicates, c.preserved:
		case t.mode == Upsert && sparse && c.id:
			sets = append(sets, fmt.Sprintf("%s = iif(%s = '%c', %[1]s, excluded.%[1]s)", n, t.letterSQL(i), absent))
		case t.mode == Upsert:
			sets = append(sets, n+" = excluded."+n)
		case c.mayBeUnset:
			sets = append(sets, n+" = CASE WHEN "+n+" IS NULL THEN excluded."+n+" ELSE "+c.assignment()+" END")
		case c.update != "":
			sets = append(sets, n+" = "+c.assignment())
		}
	}
	q := fmt.Sprintf("INSERT OR ABORT INTO %s (%s) VALUES (%s)", quote(t.name), strings.Join(names, ", "), strings.Join(marks, ", "))
	switch {
	case len(keys) == 0:
	case len(sets) == 0:
		q += fmt.Sprintf(" ON CONFLICT (%s) DO NOTHING", strings.Join(keys, ", "))
	default:
		q += fmt.Sprintf(" ON CONFLICT (%s) DO UPDATE SET %s", strings.Join(keys, ", "), strings.Join(sets, ", "))
	}
	return q
}

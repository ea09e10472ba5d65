package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/aggregate"
	"forebay/sinks/sqlsink"
)

// statements write rows into one table.
type statements struct {
	// stage is the temporary table that COPY fills, or "" if it fills the table itself.
	// Its columns are c0, c1, …, then n for the order of the rows, gone for a delete, and marks.
	// That holds the class of each value, if one of the row is absent or unchanged.
	stage, stageColumns string
	// write holds the COPY, and the statements that move the rows from the stage into the table.
	write string
}

// needsCast tells whether a column's values are sent as text.
func needsCast(c *sqlsink.Column) bool { return c.Class == sqlsink.Other }

func (d *dialect) statementsFor(s *shape) statements {
	table := d.Qualify(s.t.Name)
	if s.direct {
		return statements{write: "COPY " + table + " (" + s.list(prefixed("")) + ") FROM STDIN (FORMAT binary)"}
	}
	var columns, values strings.Builder
	for i, u := range s.uses {
		c := &s.t.Columns[i]
		typ, value := c.SQL, staged(i, c)
		if needsCast(c) {
			typ, value = "text", "CAST("+value+" AS "+c.SQL+")"
		}
		if u.absent && !u.omitted && !u.hidden {
			value = "CASE WHEN " + marked("", i, typed.Absent) + " THEN CAST((" + u.defaultSQL + ") AS " + c.SQL + ") ELSE " + value + " END"
		}
		fmt.Fprintf(&columns, "c%d %s, ", i, typ)
		fmt.Fprintf(&values, "%s%s AS c%d, ", value, collateKey(s.t, c), i)
	}
	columns.WriteString("n integer, gone boolean, marks bytea")
	// ON COMMIT DELETE ROWS would make each commit truncate every stage of the connection, for all
	// tables and sinks. So the statements that fill a stage also empty it.
	stage := "pg_temp.forebay_staged_" + sqlsink.Digest(columns.String())
	m := merge{shape: s, table: table, source: "(SELECT " + values.String() + "n, gone, marks FROM " + stage + ") s"}
	return statements{
		stage:        stage,
		stageColumns: columns.String(),
		write:        "COPY " + stage + " FROM STDIN (FORMAT binary); " + m.sql(),
	}
}

// marked is the condition that a value of a staged row is absent or unchanged.
func marked(row string, column int, class typed.Class) string {
	return fmt.Sprintf("get_byte(%smarks, %d) = %d", row, column, uint8(class))
}

// keys builds one text per key column, and joins the texts with commas.
func keys(t *sqlsink.Table, each func(i int, c *sqlsink.Column) string) string {
	return sqlsink.List(t.Columns, func(i int, c *sqlsink.Column) string {
		if !c.Key {
			return ""
		}
		return each(i, c)
	})
}

func keyNames(t *sqlsink.Table) string { return keys(t, prefixed("")) }

func prefixed(prefix string) func(int, *sqlsink.Column) string {
	return func(_ int, c *sqlsink.Column) string { return prefix + quote(c.Name) }
}

func staged(i int, _ *sqlsink.Column) string { return fmt.Sprint("c", i) }

// merge builds the SQL that moves rows from the stage into the table. Where it can, it changes
// each key once. Updating one row n times in a transaction takes time in proportion to n².
type merge struct {
	*shape
	table, source string
}

func (m merge) sql() string {
	t, key := m.t, keys(m.t, staged)
	switch {
	case t.Mode == sqlsink.Insert:
		return m.insert("SELECT " + m.list(staged) + " FROM " + m.source + " ORDER BY n")
	case m.ordered():
		return m.loop()
	case t.Mode == sqlsink.Upsert:
		return m.upsert()
	}
	if slices.ContainsFunc(t.Columns, func(c sqlsink.Column) bool { return c.Update != "" && aggregateOf(&c) == "" }) {
		return m.fold()
	}
	totals := m.list(func(i int, c *sqlsink.Column) string {
		if c.Update == "" {
			return staged(i, c)
		}
		return fmt.Sprintf("%s(s.c%d) OVER (PARTITION BY %s)", aggregateOf(c), i, key)
	})
	return m.insert("SELECT DISTINCT ON (" + key + ") " + totals + " FROM " + m.source + " ORDER BY " + key + ", s.n")
}

// insert returns the statement that applies rows of which no two have the same key.
func (m merge) insert(rows string) string {
	t := m.t
	if names := m.list(prefixed("")); names != "" {
		rows = "(" + names + ") OVERRIDING SYSTEM VALUE " + rows
	}
	sql, sets := "INSERT INTO "+m.table+" AS forebay_row "+rows, ""
	switch t.Mode {
	case sqlsink.Insert:
		return sql
	case sqlsink.Upsert:
		if sets = m.replace(m.orStored(prefixed("excluded."))); sets != "" {
			sets += " WHERE " + m.notOlder(prefixed("excluded."))
		}
	case sqlsink.Accumulate:
		sets = m.list(func(_ int, c *sqlsink.Column) string {
			if c.Update == "" {
				return ""
			}
			return quote(c.Name) + " = " + m.updated(c, "forebay_row")
		})
	}
	if sets == "" {
		return sql + " ON CONFLICT (" + keyNames(t) + ") DO NOTHING"
	}
	return sql + " ON CONFLICT (" + keyNames(t) + ") DO UPDATE SET " + sets
}

// updated returns the new value of an accumulated column. In ON CONFLICT a bare name is ambiguous.
// The subquery makes it mean the old row.
func (m merge) updated(c *sqlsink.Column, old string) string {
	value := "(" + c.Update + ")"
	name := quote(c.Name)
	if c.MayBeUnset {
		value = "CASE WHEN " + name + " IS NULL THEN excluded." + name + " ELSE " + value + " END"
	}
	return "(SELECT " + value + " FROM (SELECT " + old + ".*) AS " + quote(m.t.Name) + ")"
}

// aggregateOf returns the SQL aggregate that can combine the rows of one key before the column's
// update runs. It returns "" if there is none.
func aggregateOf(c *sqlsink.Column) aggregate.Function {
	number := c.Class == sqlsink.Int || c.Class == sqlsink.Float || c.Class == sqlsink.Decimal
	if !number && !c.Class.IsTemporal() {
		return ""
	}
	update := strings.Join(strings.Fields(c.Update), "")
	if c.Name == sqlsink.LowerASCII(c.Name) && !strings.Contains(update, `"`) {
		update = sqlsink.LowerASCII(update)
	}
	function := aggregate.Of(update, c.Name, quote(c.Name))
	if function == aggregate.Sum && !number {
		return ""
	}
	return function
}

// fold returns SQL that accumulates with arbitrary update expressions. It applies the first row of
// each key to the table. It applies the other rows to a variable, and then stores the variable.
func (m merge) fold() string {
	t := m.t
	totals := func(each func(int, *sqlsink.Column) string) string {
		return sqlsink.List(t.Columns, func(i int, c *sqlsink.Column) string {
			if c.Update == "" {
				return ""
			}
			return each(i, c)
		})
	}
	key := keys(t, func(i int, _ *sqlsink.Column) string { return fmt.Sprint("s.c", i) })
	named := sqlsink.List(t.Columns, func(i int, c *sqlsink.Column) string { return fmt.Sprintf("s.c%d AS %s", i, quote(c.Name)) })
	return "DO " + literal(`#variable_conflict use_column
DECLARE forebay_new record; forebay_old `+m.table+`%ROWTYPE;
BEGIN
FOR forebay_new IN SELECT `+named+`, lag(s.n) OVER w IS NULL AS forebay_first, lead(s.n) OVER w IS NULL AS forebay_last
	FROM `+m.source+` WINDOW w AS (PARTITION BY `+key+` ORDER BY s.n) ORDER BY `+key+`, s.n LOOP
	IF forebay_new.forebay_first THEN
		`+m.insert("VALUES ("+m.list(prefixed("forebay_new."))+")")+` RETURNING * INTO forebay_old;
		CONTINUE;
	END IF;
	SELECT `+totals(func(_ int, c *sqlsink.Column) string { return m.updated(c, "forebay_old") })+`
		INTO `+totals(prefixed("forebay_old."))+` FROM (SELECT `+sqlsink.List(t.Columns, prefixed("forebay_new."))+`) AS excluded;
	IF forebay_new.forebay_last THEN
		UPDATE `+m.table+` SET `+totals(func(_ int, c *sqlsink.Column) string { return quote(c.Name) + " = forebay_old." + quote(c.Name) })+`
			WHERE (`+keyNames(t)+`) = (`+keys(t, prefixed("forebay_old."))+`);
	END IF;
END LOOP;
END`)
}

// Try has the server plan the statements. It checks the INSERT separately, because the server
// compiles a loop only when the first row arrives.
func (c *conn) Try(ctx context.Context, t *sqlsink.Table) error {
	s, _ := shapeOf(t, nil)
	s.deletes = t.Deletes
	if t.Mode == sqlsink.Insert && !s.direct && sinks.HasFields(c.env.Mapper) {
		for i := range s.uses { // a view may have columns that nobody can fill
			s.uses[i].omitted = s.uses[i].hidden
		}
	}
	err := c.send(ctx, s, nil, false)
	if err == nil && t.Mode != sqlsink.Insert {
		m := merge{shape: s, table: c.Qualify(t.Name)}
		nulls := sqlsink.List(t.Columns, func(int, *sqlsink.Column) string { return "NULL" })
		err = classify(ctx, c.pg.Exec(ctx, m.insert("SELECT "+nulls+" WHERE false")).Close(), true)
	}
	if sqlsink.BadRow.Is(err) { // there is no row, so an expression is at fault
		return sqlsink.Misfit.Mark(err)
	}
	return err
}

package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"forebay/sinks/sqlsink"
)

// statements write rows into one table.
type statements struct {
	// stage is the temporary table that COPY fills, or "" if it fills the table itself.
	// Its columns are c0, c1, …, then n for the order of the rows, and gone for a delete.
	stage, makeStage string
	// write holds the COPY, and the statements that move the rows from the stage into the table.
	write string
}

// Prepare implements [sqlsink.Tx].
func (c *conn) Prepare(_ context.Context, t *sqlsink.Table) error {
	table := c.Qualify(t.Name)
	needsCast := slices.ContainsFunc(t.Columns, func(c sqlsink.Column) bool { return c.Class == sqlsink.Other })
	if t.Mode == sqlsink.Insert && !needsCast && t.Stored.Detail == nil {
		t.Prepared = &statements{write: "COPY " + table + " (" + names(t) + ") FROM STDIN (FORMAT binary)"}
		return nil
	}
	columns := sqlsink.List(t.Columns, func(i int, c *sqlsink.Column) string {
		if c.Class == sqlsink.Other {
			return fmt.Sprintf("c%d text", i)
		}
		return fmt.Sprintf("c%d %s", i, c.SQL)
	})
	stage := "pg_temp.forebay_stage_" + sqlsink.Digest(columns)
	m := merge{t: t, table: table, source: "(SELECT " + sqlsink.List(t.Columns, func(i int, c *sqlsink.Column) string {
		if c.Class == sqlsink.Other {
			return fmt.Sprintf("CAST(c%d AS %s) AS c%d", i, c.SQL, i)
		}
		return staged(i, c)
	}) + ", n, gone FROM " + stage + ") s"}
	t.Prepared = &statements{
		stage:     stage,
		makeStage: "CREATE TEMP TABLE IF NOT EXISTS " + stage + " (" + columns + ", n integer, gone boolean) ON COMMIT DELETE ROWS",
		write:     "COPY " + stage + " FROM STDIN (FORMAT binary); " + m.sql(),
	}
	return nil
}

func names(t *sqlsink.Table) string {
	return sqlsink.List(t.Columns, func(_ int, c *sqlsink.Column) string { return quote(c.Name) })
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

// merge builds the SQL that moves rows from the stage into the table. It changes each key a fixed
// number of times. Updating one row n times in a transaction would take time in proportion to n².
type merge struct {
	t             *sqlsink.Table
	table, source string
}

func (m merge) sql() string {
	t := m.t
	all, key := sqlsink.List(t.Columns, staged), keys(t, staged)
	switch t.Mode {
	case sqlsink.Insert:
		return m.insert("SELECT " + all + " FROM " + m.source + " ORDER BY n")
	case sqlsink.Upsert:
		sql := m.insert("SELECT " + all + " FROM (SELECT DISTINCT ON (" + key + ") * FROM " + m.source + " ORDER BY " + key + ", n DESC) newest WHERE NOT gone")
		if t.Deletes {
			sql = "DELETE FROM " + m.table + " AS forebay_row USING " + m.source +
				" WHERE s.gone AND (" + keys(t, prefixed("forebay_row.")) + ") = (" +
				keys(t, func(i int, _ *sqlsink.Column) string { return fmt.Sprint("s.c", i) }) + "); " + sql
		}
		return sql
	}
	if slices.ContainsFunc(t.Columns, func(c sqlsink.Column) bool { return c.Update != "" && aggregate(&c) == "" }) {
		return m.fold()
	}
	totals := sqlsink.List(t.Columns, func(i int, c *sqlsink.Column) string {
		if c.Update == "" {
			return staged(i, c)
		}
		return fmt.Sprintf("%s(s.c%d) OVER (PARTITION BY %s)", aggregate(c), i, key)
	})
	return m.insert("SELECT DISTINCT ON (" + key + ") " + totals + " FROM " + m.source + " ORDER BY " + key + ", s.n")
}

// insert returns the statement that applies rows of which no two have the same key.
func (m merge) insert(rows string) string {
	t := m.t
	sql := "INSERT INTO " + m.table + " AS forebay_row (" + names(t) + ") " + rows
	if t.Mode == sqlsink.Insert {
		return sql
	}
	sets := sqlsink.List(t.Columns, func(_ int, c *sqlsink.Column) string {
		switch {
		case c.Update != "":
			return quote(c.Name) + " = " + m.updated(c, "forebay_row")
		case t.Mode == sqlsink.Upsert && !c.Key:
			return quote(c.Name) + " = excluded." + quote(c.Name)
		}
		return ""
	})
	if sets == "" {
		return sql + " ON CONFLICT (" + keyNames(t) + ") DO NOTHING"
	}
	return sql + " ON CONFLICT (" + keyNames(t) + ") DO UPDATE SET " + sets
}

// updated returns the new value of an accumulated column. In ON CONFLICT a bare name is ambiguous.
// The subquery makes it mean the old row.
func (m merge) updated(c *sqlsink.Column, old string) string {
	value := "(" + c.Update + ")"
	if name := quote(c.Name); c.MayBeUnset {
		value = "CASE WHEN " + name + " IS NULL THEN excluded." + name + " ELSE " + value + " END"
	}
	return "(SELECT " + value + " FROM (SELECT " + old + ".*) AS " + quote(m.t.Name) + ")"
}

// aggregate returns the SQL aggregate that can combine the rows of one key before the column's
// update runs. It returns "" if there is none.
func aggregate(c *sqlsink.Column) string {
	number := c.Class == sqlsink.Int || c.Class == sqlsink.Float || c.Class == sqlsink.Decimal
	if !number && !c.Class.IsTemporal() {
		return ""
	}
	update := strings.Join(strings.Fields(c.Update), "")
	if c.Name == sqlsink.LowerASCII(c.Name) && !strings.Contains(update, `"`) {
		update = sqlsink.LowerASCII(update)
	}
	for _, name := range []string{c.Name, quote(c.Name)} {
		for _, pair := range [][2]string{{name, "excluded." + name}, {"excluded." + name, name}} {
			switch {
			case update == pair[0]+"+"+pair[1] && number:
				return "sum"
			case update == "greatest("+pair[0]+","+pair[1]+")":
				return "max"
			case update == "least("+pair[0]+","+pair[1]+")":
				return "min"
			}
		}
	}
	return ""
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
		`+m.insert("VALUES ("+sqlsink.List(t.Columns, prefixed("forebay_new."))+")")+` RETURNING * INTO forebay_old;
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

// Try has the server plan the statements. It checks the update expressions separately, because the
// server compiles a fold only when the first row arrives.
func (c *conn) Try(ctx context.Context, t *sqlsink.Table) error {
	_, err := c.Write(ctx, t, nil, false)
	if err == nil && t.Mode == sqlsink.Accumulate {
		m := merge{t: t, table: c.Qualify(t.Name)}
		nulls := sqlsink.List(t.Columns, func(int, *sqlsink.Column) string { return "NULL" })
		err = classify(ctx, c.pg.Exec(ctx, m.insert("SELECT "+nulls+" WHERE false")).Close(), true)
	}
	if sqlsink.BadRow.Is(err) { // there is no row, so an expression is at fault
		return sqlsink.Misfit.Mark(err)
	}
	return err
}

package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks/sqlsink"
)

// upsert applies the deletes, and then the one row of each key that would remain. Soft deletes
// come last instead, because the row keeps the values of its last write.
func (m merge) upsert() string {
	key, winner := keys(m.t, staged), "n DESC"
	v := m.comparedVersion()
	if m.t.IgnoreDuplicates {
		winner = "n"
	} else if v >= 0 {
		winner = fmt.Sprintf("c%d DESC NULLS LAST, n DESC", v)
	}
	newest := func(where string) string {
		return " FROM (SELECT DISTINCT ON (" + key + ") * FROM " + m.source + where + " ORDER BY " + key + ", " + winner + ") newest"
	}
	if m.deletes && m.t.FlagColumn() >= 0 {
		return m.insert("SELECT "+m.list(staged)+newest(" WHERE NOT gone")) + "; " +
			m.markDeleted("newest") + newest("") + " WHERE newest.gone AND " + m.sameKey("newest")
	}
	sql := m.insert("SELECT " + m.list(staged) + newest("") + " WHERE NOT gone")
	if m.deletes {
		sql = "DELETE FROM " + m.table + " AS forebay_row USING " + m.source + " WHERE s.gone AND " + m.sameKey("s") + "; " + sql
	}
	return sql
}

// markDeleted begins the UPDATE for a soft delete, which is a row of the stage.
func (m merge) markDeleted(row string) string {
	flag := m.t.FlagColumn()
	sql := "UPDATE " + m.table + " AS forebay_row SET " + quote(m.t.Columns[flag].Name) + " = " + row + "." + staged(flag, nil)
	if v := m.comparedVersion(); v >= 0 {
		name := quote(m.t.Columns[v].Name)
		sql += ", " + name + " = COALESCE(" + row + "." + staged(v, nil) + ", forebay_row." + name + ")"
	}
	return sql
}

// sameKey matches the stored row with a row of the stage.
func (m merge) sameKey(row string) string {
	return "(" + keys(m.t, prefixed("forebay_row.")) + ") = (" +
		keys(m.t, func(i int, c *sqlsink.Column) string { return row + "." + staged(i, c) }) + ")"
}

// notOlder is the condition under which a new row replaces the stored one.
func (m merge) notOlder(value func(int, *sqlsink.Column) string) string {
	i := m.comparedVersion()
	if i < 0 {
		return "true"
	}
	stored := "forebay_row." + quote(m.t.Columns[i].Name)
	return "(" + stored + " IS NULL OR " + stored + " <= " + value(i, &m.t.Columns[i]) + ")"
}

// replace returns the assignments that replace a stored row, or "".
func (m merge) replace(value func(int, *sqlsink.Column) string) string {
	return m.list(func(i int, c *sqlsink.Column) string {
		if u := &m.uses[i]; c.Key || c.Preserved || u.always || (u.kept && !u.set) || m.t.IgnoreDuplicates {
			return ""
		}
		return quote(c.Name) + " = " + value(i, c)
	})
}

// orStored makes a value of the loop give way to the stored one, if it is unchanged, an absent
// id, or absent and kept.
func (m merge) orStored(value func(int, *sqlsink.Column) string) func(int, *sqlsink.Column) string {
	return func(i int, c *sqlsink.Column) string {
		sql := value(i, c)
		keep := func(class typed.Class) {
			sql = "CASE WHEN " + marked("forebay_new.", i, class) + " THEN forebay_row." + quote(c.Name) + " ELSE " + sql + " END"
		}
		if m.uses[i].unchanged {
			keep(typed.Unchanged)
		}
		if (m.uses[i].id && m.uses[i].absent) || m.uses[i].kept {
			keep(typed.Absent)
		}
		return sql
	}
}

func current(i int, c *sqlsink.Column) string { return "forebay_new." + staged(i, c) }

// loop upserts the rows one by one, inside the server. A row that keeps a stored value is an
// UPDATE, because an INSERT checks NOT NULL before it looks for a conflict.
func (m merge) loop() string {
	table, where := m.table+" AS forebay_row", " WHERE "+m.sameKey("forebay_new")
	value := m.orStored(current)
	replaced := where + " AND " + m.notOlder(value)
	remove := "DELETE FROM " + table
	if m.t.FlagColumn() >= 0 {
		remove = m.markDeleted("forebay_new")
	}
	steps := "IF forebay_new.gone THEN " + remove + where
	if v := m.comparedVersion(); v >= 0 {
		steps += " AND (" + current(v, nil) + " IS NULL OR " + m.notOlder(current) + ")"
	}
	steps += "; CONTINUE; END IF;\n"
	var partial []string
	for i, u := range m.uses {
		c := &m.t.Columns[i]
		if u.always && u.given && !c.Key && !c.Preserved && !m.t.IgnoreDuplicates {
			steps += "IF EXISTS (SELECT FROM " + table + replaced + " AND forebay_row." + quote(c.Name) + " <> " + value(i, c) + ") THEN " +
				raise(stateOtherID, literal(c.Name)) + " END IF;\n"
		}
		if u.unchanged {
			partial = append(partial, "WHEN "+marked("forebay_new.", i, typed.Unchanged)+" THEN "+literal(c.Name))
		}
	}
	var update string
	if sets := m.replace(value); sets != "" {
		update = "UPDATE " + table + " SET " + sets + replaced + "; CONTINUE WHEN FOUND;\n"
	}
	update += "CONTINUE WHEN EXISTS (SELECT FROM " + table + where + ");\n"
	if partial != nil {
		steps += "forebay_kept := CASE " + strings.Join(partial, " ") + " END;\n"
		steps += "IF forebay_kept IS NOT NULL THEN\n" + update + raise(stateNothingToKeep, "forebay_kept") + "\nEND IF;\n"
	}
	if m.keepsVersion() {
		steps += update
	} else if slices.ContainsFunc(m.uses, func(u use) bool { return u.kept }) {
		steps += "IF forebay_new.marks IS NOT NULL THEN\n" + update + "END IF;\n"
	}
	return "DO " + literal(`#variable_conflict use_column
DECLARE forebay_new record; forebay_kept text;
BEGIN
FOR forebay_new IN SELECT * FROM `+m.source+` ORDER BY n LOOP
`+steps+m.insert("VALUES ("+m.list(current)+")")+`;
END LOOP;
END`)
}

func raise(state, column string) string {
	return "RAISE SQLSTATE '" + state + "' USING MESSAGE = 'forebay refuses a row', COLUMN = " + column + ";"
}

// KeySQL implements [sqlsink.KeyMatcher].
func (*conn) KeySQL(t *sqlsink.Table, row *sqlsink.Row) string {
	values := keys(t, func(i int, c *sqlsink.Column) string { return valueSQL(c, &row.Values[i]) + collateKey(t, c) })
	return "(" + keyNames(t) + ") = (" + values + ")"
}

// valueSQL returns a literal of the column's type.
func valueSQL(c *sqlsink.Column, v *sqlsink.Value) string {
	text := "NULL"
	if v.Class == sqlsink.Bytes {
		text = literal(fmt.Sprintf(`\x%x`, v.Bytes))
	} else if !v.IsNil() && v.Class != typed.Unchanged {
		text = literal(string(v.AppendText(nil)))
	}
	return "CAST(" + text + " AS " + c.SQL + ")"
}

// QueryByKeys implements [sqlsink.KeyMatcher].
func (c *conn) QueryByKeys(ctx context.Context, query string, careful bool) ([][]string, error) {
	at := 0
	if careful {
		query, at = "SAVEPOINT forebay; "+query+"; RELEASE forebay", 1
	}
	results, err := c.pg.Exec(ctx, query).ReadAll()
	if err == nil {
		return texts(results[at]), nil
	}
	return nil, c.recoverFrom(ctx, classify(ctx, err, true), careful)
}

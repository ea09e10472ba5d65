package crosstest

import (
	"database/sql"
	"encoding/hex"
	"fmt"
	"strings"
	"testing"

	"forebay/sinks"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

// SQLBuilder builds a sink for one database.
type SQLBuilder func(sqlsink.Target, sinks.Env) (sinks.Sink, error)

// SQL describes an SQL sink. newDatabase returns a client of an empty database that accepts names in
// double quotes, and the builder of its sinks.
func SQL(newDatabase func(t *testing.T) (*sql.DB, SQLBuilder)) Sink {
	return Sink{Upserts: true, New: func(t *testing.T, table Table) Destination {
		target := sqlsink.Defaults()
		target.Table, target.AddColumns = "events", true
		if table.Upsert {
			target.Mode, target.Key, target.DeleteOnNil, target.Absent = sqlsink.Upsert, table.Key, true, "reset"
		}
		db, newSink := newDatabase(t)
		return Destination{
			NewSink: func(env sinks.Env) (sinks.Sink, error) { return newSink(target, env) },
			Read: func() Content {
				return Content{Rows: readTable(t, db, target.Table), Raw: [][]byte{fmt.Append(nil, readTable(t, db, "forebay_ledger"))}}
			},
		}
	}}
}

func readTable(t *testing.T, db *sql.DB, table string) (all []Row) {
	columns := describeTable(t, db, table)
	selected := joined(columns, func(_ int, c *sql.ColumnType) string {
		if isArray(c) {
			return `to_json("` + c.Name() + `")`
		}
		return `"` + c.Name() + `"`
	})
	rows, err := db.QueryContext(t.Context(), "SELECT "+selected+" FROM "+table)
	must(t, err)
	defer rows.Close()
	stored, targets := make([]sql.NullString, len(columns)), make([]any, len(columns))
	for i := range stored {
		targets[i] = &stored[i]
	}
	for rows.Next() {
		must(t, rows.Scan(targets...))
		row := Row{}
		for i, c := range columns {
			row[c.Name()] = sqlCell(t, c, stored[i])
		}
		all = append(all, row)
	}
	must(t, rows.Err())
	return all
}

func describeTable(t *testing.T, db *sql.DB, table string) []*sql.ColumnType {
	rows, err := db.QueryContext(t.Context(), "SELECT * FROM "+table+" LIMIT 0")
	must(t, err)
	defer rows.Close()
	columns, err := rows.ColumnTypes()
	must(t, err)
	must(t, rows.Err())
	return columns
}

// isArray tells whether a column is an array of PostgreSQL.
func isArray(c *sql.ColumnType) bool { return strings.HasPrefix(c.DatabaseTypeName(), "_") }

func sqlCell(t *testing.T, c *sql.ColumnType, stored sql.NullString) Cell {
	if !stored.Valid {
		return Cell{}
	}
	if !isArray(c) {
		return Text(stored.String)
	}
	array := Cell{Form: List}
	for _, element := range Text(stored.String).asDocument().Elements {
		if c.DatabaseTypeName() == "_BYTEA" {
			raw, err := hex.DecodeString(strings.TrimPrefix(element.Text, `\x`))
			must(t, err)
			element.Text = string(raw)
		}
		array.Elements = append(array.Elements, Cell{Form: element.Form, Text: element.Text})
	}
	return array
}

// Server describes the sink of an SQL server.
func Server(f *sqltest.Flavor) Sink {
	sink := SQL(func(t *testing.T) (*sql.DB, SQLBuilder) {
		d := f.New(t)
		return d.SQL, func(target sqlsink.Target, env sinks.Env) (sinks.Sink, error) {
			return sqlsink.NewServer(d.Config(d.Addr, d.Space, target, env))
		}
	})
	sink.FloatJSON = f.FloatJSON
	return sink
}

package sqltest

import (
	"strconv"
	"strings"
	"testing"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

// Script is a mapper for these columns, whose records spell out their rows. A value such as
// "t:1,a;2,b" has two rows, and names the table t for [ScriptTable]. A row that begins with "-"
// deletes, and one that begins with "r" is a snapshot event if a digit follows. The cell "" is nil,
// "?" is absent, and "=" is unchanged. Missing cells are nil.
type Script []string

// ScriptTable takes each record's table from the start of its value.
const ScriptTable = `{split(value, ":")[0]}`

// Columns implements [sinks.Mapper].
func (s Script) Columns() []string { return s }

// Map implements [sinks.Mapper]. A sink with typed rows never calls it.
func (Script) Map(*sinks.Record, *sinks.Row) (bool, error) { panic("a Script has only typed rows") }

// Rules implements [sinks.RowsMapper].
func (Script) Rules(int) sinks.Rules { return sinks.Rules{} }

// HasFields implements [sinks.RowsMapper].
func (Script) HasFields() bool { return false }

// MapRows implements [sinks.RowsMapper].
func (s Script) MapRows(rec *sinks.Record, rows *sinks.Rows) error {
	value := string(rec.Value)
	for text := range strings.SplitSeq(value[strings.Index(value, ":")+1:], ";") {
		row := rows.Add(rec)
		text, row.Delete = strings.CutPrefix(text, "-")
		if len(text) > 1 && text[0] == 'r' && '0' <= text[1] && text[1] <= '9' {
			text, row.Op = text[1:], sinks.OpRead
		}
		for range s {
			var cell string
			cell, text, _ = strings.Cut(text, ",")
			row.Cells = append(row.Cells, cellOf(cell))
		}
	}
	return nil
}

func cellOf(text string) sinks.Value {
	switch n, err := strconv.ParseInt(text, 10, 64); {
	case err == nil:
		return sinks.Value{Class: typed.Int, Int: n}
	case text == "":
		return sinks.Value{}
	case text == "?":
		return sinks.Value{Class: typed.Absent}
	case text == "=":
		return sinks.Value{Class: typed.Unchanged}
	}
	return typed.OfText(text)
}

// ByID is the target that upserts into an existing table, and deletes from it, by the column id.
func ByID(table string) sqlsink.Target {
	return sqlsink.Target{Table: table, Mode: sqlsink.Upsert, Key: []string{"id"}, DeleteOnNil: true}
}

// Scripted opens a sink with a [Script].
func (d *DB) Scripted(t testing.TB, target sqlsink.Target, columns ...string) sinks.Sink {
	t.Helper()
	sink, err := sqlsink.NewServer(d.Config(d.Addr, d.Space, target, sinks.Env{Mapper: Script(columns)}))
	Must(t, err)
	t.Cleanup(func() { _ = sink.Close() })
	return Open(t, sink, 1, 1)
}

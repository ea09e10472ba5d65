package sqltest

import (
	"strconv"
	"strings"
	"testing"

	"forebay/internal/typed"
	"forebay/sinks/sqlsink"
)

// Upserts holds rows for a dialect's Write, without a mapping. The table is t, and its key is k.
// A column named version is its version.
type Upserts struct {
	// Rows are separated by spaces, and values by commas. ? is absent, = is unchanged, and nil is
	// NULL. A row that begins with - deletes.
	Rows string
	// Refused is a part of the reason for the one row that is refused, or "".
	Refused          string
	IgnoreDuplicates bool
}

// Write applies the rows and commits. It returns the number of calls that this took.
func (s Upserts) Write(t *testing.T, tx sqlsink.Tx) (calls int) {
	t.Helper()
	stored, err := tx.Describe(t.Context(), "t")
	Must(t, err)
	table := &sqlsink.Table{Name: "t", Mode: sqlsink.Upsert, Deletes: true, IgnoreDuplicates: s.IgnoreDuplicates, Stored: stored}
	for _, c := range stored.Columns {
		if !c.Computed {
			table.Columns = append(table.Columns, sqlsink.Column{Name: c.Name, Type: c.Type, Key: c.Name == "k", Version: c.Name == "version"})
		}
	}
	Must(t, tx.Prepare(t.Context(), table))
	rows := s.parse()
	for left, most := rows, len(rows); len(left) > 0; calls++ {
		switch n, err := tx.Write(t.Context(), table, left[:min(most, len(left))], true); {
		case !sqlsink.BadRow.Is(err):
			Must(t, err)
			left = left[n:]
		case n > 1:
			most = 1
		default:
			left[0].Refused, left = err, left[1:]
		}
	}
	Must(t, tx.Commit(t.Context()))
	var reasons []string
	for _, row := range rows {
		if row.Refused != nil {
			reasons = append(reasons, row.Refused.Error())
		}
	}
	if len(reasons) != min(1, len(s.Refused)) || !strings.Contains(strings.Join(reasons, ""), s.Refused) {
		t.Errorf("refused for %q, want %q", reasons, s.Refused)
	}
	return calls
}

func (s Upserts) parse() (rows []*sqlsink.Row) {
	classes := map[string]typed.Class{"?": typed.Absent, "=": typed.Unchanged, "nil": typed.Null}
	for line := range strings.FieldsSeq(s.Rows) {
		row := new(sqlsink.Row)
		line, row.Delete = strings.CutPrefix(line, "-")
		for word := range strings.SplitSeq(line, ",") {
			v := typed.OfText(word)
			if class, ok := classes[word]; ok {
				v = typed.Value{Class: class}
			} else if n, err := strconv.ParseInt(word, 10, 64); err == nil {
				v = typed.Value{Class: typed.Int, Int: n}
			}
			row.Values = append(row.Values, v)
		}
		rows = append(rows, row)
	}
	return rows
}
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
// deletes. The cell "" is nil, "?" is absent, and "=" is unchanged. Missing cells are nil.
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

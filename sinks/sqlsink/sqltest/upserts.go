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

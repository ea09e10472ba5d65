package sqlsink

import (
	"context"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/mapping"
	"forebay/sinks/sqlsink/internal/sqlmodel"
	"forebay/sinks/sqlsink/internal/truncation"
)

// withTruncates makes a preview show a truncate event as {"truncate":table}, or else the reason why
// the sink would refuse it. A preview cannot know the topics' partitions or the table's foreign keys.
func withTruncates(l *sqlmodel.Layout, preview sinks.Preview) sinks.Preview {
	program, ok := preview.Mapper.(*mapping.Program)
	if !ok || !l.HasChanges {
		return preview
	}
	preview.Mapper = truncateMapper{program, truncation.NewJudge(l).Examine}
	line := preview.Line
	preview.Line = func(dst []byte, row *sinks.Row) ([]byte, error) {
		if row.Op != envelope.OpTruncate {
			return line(dst, row)
		}
		return append(typed.AppendQuoted(append(dst, `{"truncate":`...), row.Value), "}\n"...), nil
	}
	return preview
}

// truncateMapper maps a truncate event to a delete whose value is the name of the table.
type truncateMapper struct {
	*mapping.Program
	examine func(context.Context, *record.Record, error) *truncation.Event
}

// MapRows implements [sinks.RowsMapper].
func (m truncateMapper) MapRows(rec *record.Record, rows *sinks.Rows) error {
	refused := m.Program.MapRows(rec, rows)
	e := m.examine(context.Background(), rec, refused)
	switch {
	case e == nil:
		return refused
	case e.Refusal != nil:
		return e.Refusal
	}
	row := rows.Add(rec)
	row.Op, row.Delete, row.Value = envelope.OpTruncate, true, []byte(e.Table)
	return nil
}

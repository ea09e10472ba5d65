package sqlsink

import (
	"context"

	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/planning"
)

// PreviewStored returns a preview that converts each row for the columns of the existing table. The
// preview only reports errors, and its lines are empty. ok is false if the table does not exist, or
// if the sink would alter it to fit the rows.
func (s ServerSink) PreviewStored(ctx context.Context) (preview sinks.Preview, ok bool) {
	if s.layout.Pattern != nil || s.layout.Target.AddColumns {
		return preview, false
	}
	var t *Table
	err := s.conns.askBriefly(ctx, func(ctx context.Context, tx Tx) error {
		stored, err := tx.Describe(ctx, s.layout.Target.Table)
		if stored != nil && err == nil {
			t, _, err = planning.Plan(s.layout, tx, s.layout.Target.Table, stored)
		}
		return err
	})
	if err != nil || t == nil {
		return preview, false
	}
	planning.MarkKept(s.layout, t)
	f := planning.NewFiller(s.layout, t)
	c := new(planning.Chunk)
	line := func(dst []byte, from *sinks.Row) ([]byte, error) {
		c.Reset()
		c.Add(f, from, 0)
		return dst, c.Rows[0].Refused
	}
	return withTruncates(s.layout, sinks.Preview{Mapper: s.layout.OwnMapper(), Line: line, Rows: s.layout.NewRows(t)}), true
}

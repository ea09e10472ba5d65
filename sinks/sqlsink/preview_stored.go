package sqlsink

import (
	"context"

	"forebay/sinks"
)

// PreviewStored is a preview that converts each row for the columns of the real table. Its lines
// are empty. ok is false if there is no such table, or if the sink would change it to fit.
func (s ServerSink) PreviewStored(ctx context.Context) (preview sinks.Preview, ok bool) {
	if s.names != nil || s.target.AddColumns {
		return preview, false
	}
	var t *Table
	err := s.askBriefly(ctx, func(ctx context.Context, tx Tx) error {
		stored, err := tx.Describe(ctx, s.target.Table)
		if stored != nil && err == nil {
			t, _, err = s.plan(tx, s.target.Table, stored)
		}
		return err
	})
	if err != nil || t == nil {
		return preview, false
	}
	s.markKept(t)
	f, c := newFiller(s.layout, t), new(chunk)
	line := func(dst []byte, from *sinks.Row) ([]byte, error) {
		c.reset()
		c.add(f, from, 0)
		return dst, c.rows[0].Refused
	}
	return sinks.Preview{Mapper: s.ownMapper(), Line: line, Rows: s.newRows(t)}, true
}

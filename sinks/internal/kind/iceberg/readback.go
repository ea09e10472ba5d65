package iceberg

import (
	"context"
	"errors"
	"io"

	"github.com/apache/iceberg-go"

	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/internal/audited"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/kind/iceberg/tablefile"
)

var errAltered = errors.New("the table was altered during the audit; run the audit again")

// reader reads the rows of main for an audit.
type reader struct {
	table *table
	// bound is the view whose columns rows was created for.
	bound *state.View
	rows  *datafile.Comparer
	// unnamed is true once a row has been found that does not identify its record.
	unnamed bool
	deliveries
}

// ReadBack implements [sinks.Auditable].
func (s *Sink) ReadBack(ctx context.Context) (readback.Reader, error) {
	if readback.IsViewing(ctx) {
		return readback.ReaderOf(&viewer{sink: s}, s.table.close), nil
	}
	defer s.table.close()
	v, err := s.table.load(ctx)
	if err != nil {
		return nil, err
	}
	if v.Shape() == nil {
		return nil, s.table.wrap(errors.New("the table has no columns yet"))
	}
	return s.readerOf(v)
}

func (s *Sink) readerOf(v *state.View) (readback.Reader, error) {
	if s.settings.Upserts() {
		return s.readKeys(v)
	}
	rows, err := s.rows.NewComparer(v.Shape())
	if err != nil {
		return nil, s.table.wrap(err)
	}
	return &reader{table: s.table, bound: v, rows: rows}, nil
}

func (r *reader) Close() { r.table.close() }

func (r *reader) Traits() readback.Traits { return r.rows.Traits() }

func (r *reader) AssumeSet(isSet func(column string) bool) { r.rows.AssumeSet(isSet) }

func (r *reader) Expect(ctx context.Context, rec *sinks.Record, into *readback.Expected) error {
	return r.rows.Expect(ctx, rec, into)
}

// Explain implements [readback.Abilities.Explain].
func (r *reader) Explain(_ context.Context, m readback.Mismatch) (string, error) {
	if m.Absent > 0 && r.unnamed {
		return audited.UnnamedRows, nil
	}
	return "", nil
}

// Scan reads the rows in scope. It loads the table again, because the snapshot in bound may have
// expired while the log was being read.
func (r *reader) Scan(ctx context.Context, scope readback.Scope, each func(readback.Row) error) error {
	v, err := r.table.load(ctx)
	if err != nil {
		return err
	}
	if v.UUID != r.bound.UUID || !v.AcceptsFilesOf(r.bound) {
		return r.table.wrap(errAltered)
	}
	from, err := r.firstSequence(ctx, r.table)
	if err != nil {
		return err
	}
	wanted := func(f iceberg.DataFile) bool {
		r.noteProgress()
		return r.rows.MayHold(f, scope.Spans)
	}
	err = r.table.files.Scan(ctx, v, from, wanted, func(f *tablefile.DataFile) error {
		return r.readRows(ctx, f, each)
	})
	return r.table.wrap(err)
}

// readRows calls each for every row that identifies its record and is not deleted.
func (r *reader) readRows(ctx context.Context, f *tablefile.DataFile, each func(readback.Row) error) error {
	take := func(row readback.Row, named bool) error {
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case !named:
			r.unnamed = true
			return nil
		}
		return each(row)
	}
	return r.table.files.ReadParquet(ctx, f.Location, f.Format, func(from io.ReaderAt, size int64) error {
		return r.rows.Read(from, size, f.IsDeleted, take)
	})
}

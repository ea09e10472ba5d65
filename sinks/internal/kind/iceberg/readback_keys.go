package iceberg

import (
	"context"

	"github.com/apache/iceberg-go"

	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/kind/iceberg/tablefile"
	"forebay/sinks/parquet"
)

// keyReader reads the rows of an upsert for an audit.
type keyReader struct {
	readback.KeyedOnly
	table *table
	// bound is the view whose columns rows was created for.
	bound *state.View
	rows  *datafile.KeyedComparer
}

func (s *Sink) readKeys(v *state.View) (readback.KeyedReader, error) {
	rows, err := s.rows.NewKeyedComparer(v.Shape())
	if err != nil {
		return nil, s.table.wrap(err)
	}
	return &keyReader{table: s.table, bound: v, rows: rows}, nil
}

func (r *keyReader) Close() { r.table.close() }

func (r *keyReader) Traits() readback.Traits { return r.rows.Traits() }

func (r *keyReader) Try(ctx context.Context, rec *sinks.Record, into *readback.Outcome) error {
	return r.rows.Try(ctx, rec, into)
}

func (r *keyReader) AssumeSet(isSet func(column string) bool) { r.rows.AssumeSet(isSet) }

func (r *keyReader) UseLocators() { r.rows.UseLocators() }

// FindKeyed reads the files that may contain the keys.
func (r *keyReader) FindKeyed(
	ctx context.Context, locators readback.Locators, each func(*readback.KeyedRow) error,
) error {
	wanted, err := r.rows.FilesFor(locators)
	if err != nil {
		return err
	}
	return r.read(ctx, wanted, each)
}

func (r *keyReader) ScanKeyed(ctx context.Context, each func(*readback.KeyedRow) error) error {
	return r.read(ctx, allFiles, each)
}

func allFiles(iceberg.DataFile) bool { return true }

// read reads the rows of the wanted files. It loads the table again, because the snapshot in bound
// may have expired while the log was being read.
func (r *keyReader) read(
	ctx context.Context, wanted func(iceberg.DataFile) bool, each func(*readback.KeyedRow) error,
) error {
	v, err := r.table.load(ctx)
	if err != nil {
		return err
	}
	if v.UUID != r.bound.UUID || v.CurrentSchemaID != r.bound.CurrentSchemaID {
		return r.table.wrap(errAltered)
	}
	return r.table.scanKeyed(ctx, v, wanted, r.rows.Describe, each)
}

// scanKeyed calls each for every row in the wanted files of main.
func (t *table) scanKeyed(
	ctx context.Context,
	v *state.View,
	wanted func(iceberg.DataFile) bool,
	describe func(*parquet.StoredRow) readback.KeyedRow,
	each func(*readback.KeyedRow) error,
) error {
	schema, err := v.Shape().Stored()
	if err != nil {
		return t.wrap(err)
	}
	take := func(stored *parquet.StoredRow) error {
		row := describe(stored)
		key := row.Name
		row.Name = func() string { return t.name + "(" + key() + ")" }
		return each(&row)
	}
	return t.wrap(t.files.Scan(ctx, v, 0, wanted, func(f *tablefile.DataFile) error {
		return t.files.ReadRows(ctx, v, f, schema, take)
	}))
}

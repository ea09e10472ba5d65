// Package rowview shows the rows of an Iceberg table with their values, for the rehearsal of a switch.
// It converts a record with the code of a delivery, and writes only to memory. Its values are not
// safe for concurrent use.
package rowview

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"

	"github.com/cespare/xxhash/v2"

	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/parquet"
)

// maxPlans is the number of plans that one record can need. See [datafile.Writer.Plan].
const maxPlans = 3

// Table shows the rows of one snapshot, and those that the sink would add to it.
type Table struct {
	writer  *datafile.Writer
	stored  *state.View
	upserts bool
	// grown is the table with the columns that the sink would add for the records so far. columns is nil
	// until bind has described that table, and has set keyed if the sink upserts.
	grown   *datafile.Table
	columns *columns
	keyed   *datafile.Keyed
}

// New takes a table that has columns.
func New(writer *datafile.Writer, stored *state.View, upserts bool) *Table {
	return &Table{writer: writer, stored: stored, upserts: upserts, grown: stored.Shape()}
}

// Of returns the rows that the sink would write for a record.
func (t *Table) Of(ctx context.Context, rec *sinks.Record) (rows []readback.RowView, refused, err error) {
	for range maxPlans {
		if rows, refused, err = t.convert(ctx, rec); !errors.Is(err, datafile.ErrOutgrown) {
			break
		}
		grown, planErr := t.writer.Plan(ctx, t.grown, datafile.BatchOf(rec))
		if planErr != nil {
			return nil, nil, planErr
		}
		if grown != nil {
			t.grown, t.columns = grown, nil
		}
	}
	return rows, refused, err
}

func (t *Table) bind() (err error) {
	if t.columns != nil {
		return nil
	}
	if t.upserts {
		keyed, err := t.writer.NewKeyed(t.grown)
		if err != nil {
			return err
		}
		t.keyed = keyed
	}
	t.columns, err = columnsOf(t.grown)
	return err
}

func (t *Table) convert(ctx context.Context, rec *sinks.Record) (rows []readback.RowView, refused, err error) {
	if err := t.bind(); err != nil {
		return nil, nil, err
	}
	if t.upserts {
		return t.changes(ctx, rec)
	}
	var files []*bytes.Buffer
	_, refusals, err := t.writer.Write(ctx, t.grown, datafile.BatchOf(rec), func(string, int) (io.WriteCloser, string, error) {
		files = append(files, new(bytes.Buffer))
		return inMemory{files[len(files)-1]}, "memory", nil
	})
	if len(refusals) > 0 {
		return nil, errors.New(refusals[0].Reason), err
	}
	for i := 0; i < len(files) && err == nil; i++ {
		source := parquet.Source{From: bytes.NewReader(files[i].Bytes()), Size: int64(files[i].Len()), BufferBytes: 1}
		err = t.columns.schema.ReadRows(source, func(row *parquet.StoredRow) error {
			rows = append(rows, readback.RowView{Values: t.columns.valuesOf(row.Packed)})
			return nil
		})
	}
	return rows, nil, err
}

type inMemory struct{ io.Writer }

func (inMemory) Close() error { return nil }

func (t *Table) changes(ctx context.Context, rec *sinks.Record) (rows []readback.RowView, refused, err error) {
	changes, refused, err := t.keyed.Changes(ctx, rec)
	for _, change := range changes {
		row := readback.RowView{Key: keyOf(change.Key), Locator: string(change.Key)}
		switch {
		case change.Delete:
			row.Flags = readback.DeleteFlag(change.Row != nil)
		case change.Version != nil: // the stored row may have a newer version
			row.Flags = readback.Yields
			fallthrough
		default:
			row.Values = t.columns.valuesOf(change.Row)
			for i := range row.Values {
				row.Values[i].Unset = slices.Contains(change.Kept, i)
				row.Values[i].Open = row.Values[i].Open || row.Values[i].Unset
			}
		}
		rows = append(rows, row)
	}
	return rows, refused, err
}

func keyOf(key []byte) readback.Key { return readback.Key{Digest: xxhash.Sum64(key)} }

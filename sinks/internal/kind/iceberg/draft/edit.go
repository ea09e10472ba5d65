package draft

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/apache/iceberg-go"

	"forebay/internal/record"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/datafile/output"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/kind/iceberg/tablefile"
	"forebay/sinks/parquet"
)

// ErrStale aborts a commit that would restore deleted rows or duplicate rows.
var ErrStale = errors.New("another writer changed the same files concurrently")

// Edit replaces some files of the table with others. Both may be data files or delete files.
type Edit struct {
	added   []iceberg.DataFile
	Removed []*tablefile.File
	// Basis lists the data files from which the edit was derived. They were read with the columns
	// of Base.
	Basis []*tablefile.DataFile
	Base  *state.View
}

// IsValidFor reports whether the edit can still be applied to a view, whose files are listed in in.
func (e Edit) IsValidFor(v *state.View, in *tablefile.Inventory) bool {
	changed := func(f *tablefile.DataFile) bool { return !in.HasUnchanged(f) }
	return v.AcceptsFilesOf(e.Base) && !slices.ContainsFunc(e.Basis, changed)
}

// WriteDeletes returns an edit that replaces a data file's own delete files with a single file,
// which contains all of its deleted positions.
func (d *Draft) WriteDeletes(ctx context.Context, v *state.View, f *tablefile.DataFile) (Edit, error) {
	e := Edit{Removed: f.OwnDeletes(), Basis: []*tablefile.DataFile{f}, Base: v}
	shape, err := v.ShapeWithSpec(f.Partition.ID.Spec)
	if err != nil {
		return e, err
	}
	if err := d.table.Files.ReadDeletes(ctx, f); err != nil || f.DeletedRows == 0 {
		return e, err
	}
	rows := output.Deletes{
		Target:    f.Location,
		Spec:      shape.Spec,
		Partition: f.Partition.Partition,
		Positions: f.DeletedPositions,
	}
	written, err := output.WriteDeletes(rows, output.Compression(shape.Properties), d.creatorOf(ctx, "deletes"))
	if err != nil {
		return e, fmt.Errorf("writing a delete file: %w", err)
	}
	e.added = append(e.added, written)
	return e, nil
}

func mergedPrefix(lane uint32) string { return fmt.Sprint("merged-", lane) }

// Rewrite returns an edit that replaces data files of one partition with a single file, which
// contains their rows that are not deleted.
func (d *Draft) Rewrite(
	ctx context.Context, v *state.View, w *datafile.Writer, lane uint32, files ...*tablefile.DataFile,
) (Edit, error) {
	e := Edit{Basis: files, Base: v}
	place := files[0].Partition
	shape, err := v.ShapeWithSpec(place.ID.Spec)
	if err != nil {
		return e, err
	}
	schema, err := shape.Stored()
	if err != nil {
		return e, err
	}
	if err := d.table.Files.ReadDeletes(ctx, files...); err != nil {
		return e, err
	}
	out := w.NewFile(shape, schema, place.Partition, d.creatorOf(ctx, mergedPrefix(lane)))
	write := func(row *parquet.StoredRow) error {
		if d.AdmitRow != nil && len(row.Packed) >= record.LargeBytes {
			if err := d.AdmitRow(int64(len(row.Packed))); err != nil {
				return err
			}
		}
		return out.Write(row.Packed)
	}
	for _, f := range files {
		if f.Partition.ID != place.ID {
			return e, errors.New("cannot merge files from different partitions")
		}
		if err := d.table.Files.ReadRows(ctx, v, f, schema, write); err != nil {
			return e, err
		}
		e.Removed = append(e.Removed, f.File)
		e.Removed = append(e.Removed, f.OwnDeletes()...)
	}
	e.added, err = out.Close()
	return e, err
}

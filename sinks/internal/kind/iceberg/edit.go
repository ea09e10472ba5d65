package iceberg

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/apache/iceberg-go"

	"forebay/internal/record"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/datafile/output"
	"forebay/sinks/parquet"
)

// errStale ends a commit that would bring rows back, or double them.
var errStale = errors.New("another writer changed the same files concurrently")

// edit replaces some files of the table by others. Both may be data files or delete files.
type edit struct {
	added   []iceberg.DataFile
	removed []*tableFile
	// basis has the data files from which it was made, with the columns of base.
	basis []*liveFile
	base  *view
}

// fits tells whether the edit is still right for a view and its files.
func (e edit) fits(v *view, in *inventory) bool {
	changed := func(f *liveFile) bool { return !in.holds(f) }
	return v.takesFilesOf(e.base) && !slices.ContainsFunc(e.basis, changed)
}

// writeDeletes writes one delete file with all deleted positions of a data file.
func (d *draft) writeDeletes(ctx context.Context, v *view, f *liveFile) (edit, error) {
	e := edit{removed: f.ownDeletes(), basis: []*liveFile{f}, base: v}
	shape, err := v.shapeIn(f.partition.id.spec)
	if err != nil {
		return e, err
	}
	if err := d.table.files.readDeletes(ctx, f); err != nil || f.dead == 0 {
		return e, err
	}
	rows := output.Deletes{Target: f.location, Spec: shape.Spec, Partition: f.partition.Partition, Positions: f.deletedPositions}
	written, err := output.WriteDeletes(rows, output.Compression(shape.Properties), d.creatorOf(ctx, "deletes"))
	if err != nil {
		return e, fmt.Errorf("writing a delete file: %w", err)
	}
	e.added = append(e.added, written)
	return e, nil
}

func mergedPrefix(lane uint32) string { return fmt.Sprint("merged-", lane) }

// rewrite copies the rows that are not deleted from some files of one partition into one file.
func (d *draft) rewrite(ctx context.Context, v *view, w *datafile.Writer, lane uint32, files ...*liveFile) (edit, error) {
	e := edit{basis: files, base: v}
	place := files[0].partition
	shape, err := v.shapeIn(place.id.spec)
	if err != nil {
		return e, err
	}
	schema, err := shape.Stored()
	if err != nil {
		return e, err
	}
	if err := d.table.files.readDeletes(ctx, files...); err != nil {
		return e, err
	}
	out := w.NewFile(shape, schema, place.Partition, d.creatorOf(ctx, mergedPrefix(lane)))
	write := func(row *parquet.StoredRow) error {
		if d.admitRow != nil && len(row.Packed) >= record.LargeBytes {
			if err := d.admitRow(int64(len(row.Packed))); err != nil {
				return err
			}
		}
		return out.Write(row.Packed)
	}
	for _, f := range files {
		if f.partition.id != place.id {
			return e, errors.New("cannot merge files from different partitions")
		}
		if err := d.table.files.readRows(ctx, v, f, schema, write); err != nil {
			return e, err
		}
		e.removed = append(e.removed, f.tableFile)
		e.removed = append(e.removed, f.ownDeletes()...)
	}
	e.added, err = out.Close()
	return e, err
}

package tablefile

import (
	"context"
	"sync/atomic"

	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/datafile/rowkey"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/kind/iceberg/upsert"
	"forebay/sinks/parquet"
)

// StoredRows gives an upsert access to the rows of one snapshot.
type StoredRows struct {
	*Inventory
	store *Store
	View  *state.View
	// loadedRows counts the rows of the files whose deletes are kept in memory.
	loadedRows atomic.Int64
}

// StoredRows returns the rows of main. It fails unless the sink can change every row.
func (s *Store) StoredRows(ctx context.Context, v *state.View, keys *rowkey.Keys) (*StoredRows, error) {
	in, err := s.Inventory(ctx, v, keys.KeyIDs()...)
	if err != nil {
		return nil, err
	}
	return &StoredRows{Inventory: in, store: s, View: v}, datafile.Unfit(in.checkWritable())
}

// UpsertFiles adapts all data files for package upsert.
func (r *StoredRows) UpsertFiles() (files []upsert.File) {
	for _, f := range r.Files {
		files = append(files, r.UpsertFile(f))
	}
	return files
}

// UpsertFile adapts one of the data files for package upsert.
func (r *StoredRows) UpsertFile(f *DataFile) upsert.File { return keyedFile{r, f} }

// WithDeletes returns the file with its deletes loaded. The caller must not modify the result. Once
// the deletes of maxGroupRows rows are in memory, those of other files are read again on each call.
func (r *StoredRows) WithDeletes(ctx context.Context, f *DataFile) (*DataFile, error) {
	needsMemory := !f.deletesLoaded && len(f.Deletes) > 0
	if needsMemory && r.loadedRows.Add(f.Rows) > maxGroupRows {
		r.loadedRows.Add(-f.Rows)
		f = f.Clone()
	}
	return f, r.store.ReadDeletes(ctx, f)
}

// keyedFile implements [upsert.File].
type keyedFile struct {
	of   *StoredRows
	file *DataFile
}

func (k keyedFile) Location() string { return k.file.Location }

func (k keyedFile) Rows() int64 { return k.file.Rows }

func (k keyedFile) ReadBytes() int64 { return k.file.ReadBytes() }

// ReadBytes estimates the memory that is needed to read all columns of the file.
func (f *File) ReadBytes() int64 { return min(f.Size, 2*wholeBytes) + keyBufferBytes }

func (k keyedFile) ReadKeys(ctx context.Context, s *parquet.Schema, each func(*parquet.StoredRow) error) error {
	return k.of.store.readKeys(ctx, k.of.View, k.file.File, s, each)
}

func (k keyedFile) Deleted(ctx context.Context) (func(position int64) bool, error) {
	f, err := k.of.WithDeletes(ctx, k.file)
	return f.IsDeleted, err
}

func (k keyedFile) Bounds(part int) (lower, upper []byte) {
	return k.file.bounds[part].lower, k.file.bounds[part].upper
}

func (k keyedFile) Read(ctx context.Context, s *parquet.Schema, each func(*parquet.StoredRow) error) error {
	f, err := k.of.WithDeletes(ctx, k.file)
	if err != nil {
		return err
	}
	return k.of.store.ReadRows(ctx, k.of.View, f, s, each)
}

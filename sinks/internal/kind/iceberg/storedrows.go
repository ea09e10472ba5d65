package iceberg

import (
	"context"
	"sync/atomic"

	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/datafile/rowkey"
	"forebay/sinks/internal/kind/iceberg/upsert"
	"forebay/sinks/parquet"
)

// storedRows is one snapshot as an upsert reads it.
type storedRows struct {
	*inventory
	store *fileStore
	view  *view
	// loadedRows counts the rows of the files whose deletes stay in memory.
	loadedRows atomic.Int64
}

// storedRows fails if the sink cannot change every row.
func (s *fileStore) storedRows(ctx context.Context, v *view, keys *rowkey.Keys) (*storedRows, error) {
	in, err := s.liveFiles(ctx, v, keys.KeyIDs()...)
	if err != nil {
		return nil, err
	}
	return &storedRows{inventory: in, store: s, view: v}, datafile.Unfit(in.check())
}

func (r *storedRows) all() (files []upsert.File) {
	for _, f := range r.files {
		files = append(files, r.file(f))
	}
	return files
}

// file adapts one of the data files for package upsert.
func (r *storedRows) file(f *liveFile) upsert.File { return keyedFile{r, f} }

// withDeletes returns a file with its deleted rows, which the caller must not change. Beyond
// maxGroupRows, each call reads them again.
func (r *storedRows) withDeletes(ctx context.Context, f *liveFile) (*liveFile, error) {
	switch {
	case f.loaded, len(f.deletes) == 0:
	case r.loadedRows.Add(f.rows) > maxGroupRows:
		r.loadedRows.Add(-f.rows)
		f = f.clone()
	}
	return f, r.store.readDeletes(ctx, f)
}

// keyedFile implements [upsert.File].
type keyedFile struct {
	of   *storedRows
	file *liveFile
}

func (k keyedFile) Location() string { return k.file.location }

func (k keyedFile) Rows() int64 { return k.file.rows }

func (k keyedFile) ReadBytes() int64 { return k.file.readBytes() }

// readBytes estimates the memory for reading all columns.
func (f *tableFile) readBytes() int64 { return min(f.size, 2*wholeBytes) + keyBufferBytes }

func (k keyedFile) ReadKeys(ctx context.Context, s *parquet.Schema, each func(*parquet.StoredRow) error) error {
	return k.of.store.readKeys(ctx, k.of.view, k.file.tableFile, s, each)
}

func (k keyedFile) Deleted(ctx context.Context) (func(position int64) bool, error) {
	f, err := k.of.withDeletes(ctx, k.file)
	return f.isDeleted, err
}

func (k keyedFile) Bounds(part int) (lower, upper []byte) {
	return k.file.bounds[part].lower, k.file.bounds[part].upper
}

func (k keyedFile) Read(ctx context.Context, s *parquet.Schema, each func(*parquet.StoredRow) error) error {
	f, err := k.of.withDeletes(ctx, k.file)
	if err != nil {
		return err
	}
	return k.of.store.readRows(ctx, k.of.view, f, s, each)
}

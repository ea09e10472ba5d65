package iceberg

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"

	"github.com/apache/iceberg-go"

	"forebay/sinks"
	"forebay/sinks/parquet"
)

const (
	// Data files are read in groups of so many files or rows. A row's delete takes one bit.
	maxGroupFiles = 10_000
	maxGroupRows  = 128 << 20
	// wholeBytes is the size up to which a file is read in one piece.
	wholeBytes = 8 << 20
	// checkRows is the number of rows after which a read looks at its context.
	checkRows = 1024
)

// scan passes on the wanted data files of main, each with its deletes.
func (t *table) scan(ctx context.Context, v *view, wanted func(iceberg.DataFile) bool, each func(*liveFile) error) error {
	manifests, err := t.manifests(ctx, v)
	if err != nil {
		return err
	}
	deletes, err := t.listManifests(ctx, &listings{}, manifests, iceberg.ManifestContentDeletes)
	if err != nil {
		return err
	}
	index, group := newDeleteIndex(deletes), fileGroup{}
	var rows int64
	flush := func() error {
		if err := t.readDeletes(ctx, slices.Collect(maps.Values(group))...); err != nil {
			return err
		}
		for _, f := range group {
			if err := each(f); err != nil {
				return err
			}
		}
		clear(group)
		rows = 0
		return nil
	}
	err = t.eachEntry(ctx, manifests, iceberg.ManifestContentData, func(entry iceberg.ManifestEntry) error {
		f := entry.DataFile()
		if !wanted(f) {
			return nil
		}
		twice := group[f.FilePath()] != nil // a query has its rows twice, too
		if twice || len(group) == maxGroupFiles || rows >= maxGroupRows {
			if err := flush(); err != nil {
				return err
			}
		}
		listed, err := partitions{}.describe(f, entry.SequenceNum(), nil)
		if err != nil {
			return err
		}
		group[f.FilePath()] = index.attach(listed)
		rows += f.Count()
		return nil
	})
	if err != nil {
		return err
	}
	return flush()
}

// eachEntry passes on the live entries of those manifests that have one content.
func (t *table) eachEntry(ctx context.Context, all []iceberg.ManifestFile, content iceberg.ManifestContent, each func(iceberg.ManifestEntry) error) error {
	for _, m := range all {
		if m.ManifestContent() != content {
			continue
		}
		if err := t.readManifest(ctx, m, each); err != nil {
			return err
		}
	}
	return nil
}

func (t *table) readManifest(ctx context.Context, m iceberg.ManifestFile, each func(iceberg.ManifestEntry) error) error {
	content, err := t.files.Get(ctx, m.FilePath())
	if err != nil {
		return readError(m.FilePath(), err)
	}
	r, err := iceberg.NewManifestReader(m, bytes.NewReader(content))
	if err != nil {
		return readError(m.FilePath(), err)
	}
	defer func() { _ = r.Close() }() // it reads from memory
	for live := 0; ; {
		entry, err := r.ReadEntry()
		switch {
		case errors.Is(err, io.EOF) && live < liveFiles(m):
			return readError(m.FilePath(), errors.New("the manifest has fewer entries than the manifest list specifies"))
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return readError(m.FilePath(), err)
		case entry.Status() == iceberg.EntryStatusDELETED:
			continue
		}
		live++
		if err := each(entry); err != nil {
			return err
		}
	}
}

// readRows passes on those rows of a data file that are not deleted. An error of each is returned
// as it is.
func (t *table) readRows(ctx context.Context, v *view, f *liveFile, s *parquet.Schema, each func(*parquet.StoredRow) error) error {
	shape, err := v.shapeIn(f.partition.id.spec)
	if err != nil {
		return err
	}
	constants, err := shape.Constants(f.partition.Partition)
	if err != nil {
		return err
	}
	if err := t.readDeletes(ctx, f); err != nil || f.dead == f.rows {
		return err
	}
	var rows int64
	var stopped error
	take := func(row *parquet.StoredRow) error {
		rows++
		if rows%checkRows == 0 && ctx.Err() != nil {
			stopped = context.Cause(ctx)
		} else if !f.isDeleted(row.Position) {
			stopped = each(row)
		}
		return stopped
	}
	err = t.readParquet(ctx, f.location, f.format, func(from io.ReaderAt, size int64) error {
		return s.ReadRows(parquet.Source{From: from, Size: size, Constants: constants}, take)
	})
	switch {
	case stopped != nil:
		return stopped
	case errors.Is(err, parquet.ErrUnsupported):
		return fmt.Errorf("%w. Rewrite the table's files, for example with rewrite_data_files and the option rewrite-all in Spark", err)
	case err == nil && rows != f.rows:
		return readError(f.location, fmt.Errorf("the file has %d rows, but its manifest specifies %d", rows, f.rows))
	}
	return err
}

// readParquet opens a data file or a delete file for read.
func (t *table) readParquet(ctx context.Context, location string, format iceberg.FileFormat, read func(from io.ReaderAt, size int64) error) error {
	if format != iceberg.ParquetFile {
		return fmt.Errorf("the table has files in %s format, but Forebay can read only Parquet", format)
	}
	content, size, err := t.files.Open(ctx, location)
	if err != nil {
		return readError(location, err)
	}
	defer func() { _ = content.Close() }()
	var from io.ReaderAt = content
	if size <= wholeBytes {
		whole := make([]byte, size)
		if _, err := io.ReadFull(content, whole); err != nil {
			return readError(location, err)
		}
		from = bytes.NewReader(whole)
	}
	if err := read(from, size); err != nil {
		return readError(location, err)
	}
	return nil
}

// fileError says which file could not be read.
type fileError struct {
	location string
	err      error
}

func readError(location string, err error) error { return &fileError{location, err} }

func (e *fileError) Unwrap() error { return e.err }

func (e *fileError) Error() string {
	if errors.Is(e.err, fs.ErrNotExist) {
		return fmt.Sprintf("file %s does not exist. If its snapshot has just expired, a retry will succeed; otherwise the table is damaged", sinks.Private(e.location))
	}
	cause := e.err.Error()
	if partitionFolder(e.location) != "" { // a store's error may repeat the location
		cause = sinks.Private(cause)
	}
	return fmt.Sprintf("reading %s: %s", sinks.Private(e.location), cause)
}

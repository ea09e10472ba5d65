package iceberg

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/apache/iceberg-go"

	"forebay/sinks"
)

const (
	// Data files are read in groups of so many files or rows. A row's delete takes one bit.
	maxGroupFiles = 10_000
	maxGroupRows  = 128 << 20
	// wholeBytes is the size up to which a file is read in one piece.
	wholeBytes = 16 << 20
)

// scan passes on the wanted data files of main, each with its deletes.
func (t *table) scan(ctx context.Context, v *view, wanted func(iceberg.DataFile) bool, each func(*liveFile) error) error {
	manifests, err := t.manifests(ctx, v)
	if err != nil {
		return err
	}
	group := fileGroup{}
	var rows int64
	flush := func() error {
		if err := t.applyDeletes(ctx, manifests, group); err != nil {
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
		group[f.FilePath()] = &liveFile{location: f.FilePath(), format: f.FileFormat(), rows: f.Count(), sequence: entry.SequenceNum()}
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
	for {
		entry, err := r.ReadEntry()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return readError(m.FilePath(), err)
		case entry.Status() == iceberg.EntryStatusDELETED:
			continue
		}
		if err := each(entry); err != nil {
			return err
		}
	}
}

// readParquet opens a data file or a delete file for read.
func (t *table) readParquet(ctx context.Context, location string, format iceberg.FileFormat, read func(from io.ReaderAt, size int64) error) error {
	if format != iceberg.ParquetFile {
		return fmt.Errorf("it has files in the format %s, and an audit reads only Parquet", format)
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

func readError(location string, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("the file %s is gone. If its snapshot has just expired, run the audit again. Otherwise the table is damaged", sinks.Private(location))
	}
	return fmt.Errorf("reading %s: %w", sinks.Private(location), err)
}

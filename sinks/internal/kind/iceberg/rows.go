package iceberg

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/apache/iceberg-go"

	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/parquet"
)

const (
	// wholeBytes is the size up to which a file is read in one piece.
	wholeBytes = 8 << 20
	// wholeForKeysBytes is that size if only the keys are needed. A second request costs about as much.
	wholeForKeysBytes = 256 << 10
	// footerBytes is the end of a file that one request reads. It usually has the whole footer.
	footerBytes = 64 << 10
	// keyBufferBytes is the memory for reading the keys of a file, or for decoding a file that is in memory.
	keyBufferBytes = 2 << 20
	// checkRows is the number of rows after which a read looks at its context.
	checkRows = 1024
)

// parquetReader reads a file that has been opened for it.
type parquetReader func(from io.ReaderAt, size int64) error

// readRows passes on those rows of a data file that are not deleted. An error of each is returned
// as it is.
func (s *fileStore) readRows(ctx context.Context, v *view, f *liveFile, schema *parquet.Schema, each func(*parquet.StoredRow) error) error {
	if err := s.readDeletes(ctx, f); err != nil || f.dead == f.rows {
		return err
	}
	read := rowsRead{file: f.tableFile, schema: schema, open: func(read parquetReader) error { return s.readParquet(ctx, f.location, f.format, read) }}
	if f.size <= wholeBytes {
		read.bufferBytes = keyBufferBytes
	}
	return read.run(ctx, v, func(row *parquet.StoredRow) error {
		if f.isDeleted(row.Position) {
			return nil
		}
		return each(row)
	})
}

// readKeys passes on a few columns of all rows, including the deleted ones. Of a large file, it downloads
// only those columns and the footer.
func (s *fileStore) readKeys(ctx context.Context, v *view, f *tableFile, schema *parquet.Schema, each func(*parquet.StoredRow) error) error {
	read := rowsRead{file: f, schema: schema, bufferBytes: keyBufferBytes, open: func(read parquetReader) error {
		if f.size <= wholeForKeysBytes {
			return s.readParquet(ctx, f.location, f.format, read)
		}
		return s.readRanges(ctx, f, read)
	}}
	return read.run(ctx, v, each)
}

// rowsRead is one pass over all rows of a data file.
type rowsRead struct {
	file        *tableFile
	schema      *parquet.Schema
	bufferBytes int
	open        func(parquetReader) error
}

func (r rowsRead) run(ctx context.Context, v *view, each func(*parquet.StoredRow) error) error {
	source, err := sourceOf(v, r.file)
	if err != nil {
		return err
	}
	var rows int64
	var stopped error
	take := func(row *parquet.StoredRow) error {
		rows++
		if rows%checkRows == 0 && ctx.Err() != nil {
			stopped = context.Cause(ctx)
		} else {
			stopped = each(row)
		}
		return stopped
	}
	err = r.open(func(from io.ReaderAt, size int64) error {
		source.From, source.Size, source.BufferBytes = from, size, r.bufferBytes
		return r.schema.ReadRows(source, take)
	})
	switch {
	case stopped != nil:
		return stopped
	case errors.Is(err, parquet.ErrUnsupported):
		return datafile.Unfit(fmt.Errorf("%w. Rewrite the table's files, for example with rewrite_data_files and the option rewrite-all in Spark", err))
	case err == nil && rows != r.file.rows:
		return readError(r.file.location, fmt.Errorf("the file has %d rows, but its manifest specifies %d", rows, r.file.rows))
	}
	return err
}

// sourceOf returns what the table says about the columns of a data file.
func sourceOf(v *view, f *tableFile) (source parquet.Source, _ error) {
	shape, err := v.shapeIn(f.partition.id.spec)
	if err != nil {
		return source, err
	}
	if source.Constants, err = f.partition.Constants(shape.Spec, shape.Schema); err != nil {
		return source, err
	}
	source.Names, err = shape.NameMapping()
	return source, err
}

// readParquet opens a data file or a delete file for read.
func (s *fileStore) readParquet(ctx context.Context, location string, format iceberg.FileFormat, read parquetReader) error {
	if format != iceberg.ParquetFile {
		return fmt.Errorf("the table has files in %s format, but Forebay can read only Parquet", format)
	}
	content, size, err := s.Open(ctx, location)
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

// readRanges is readParquet for a few columns of a file that is longer than footerBytes.
func (s *fileStore) readRanges(ctx context.Context, f *tableFile, read parquetReader) error {
	content, err := s.OpenRanges(ctx, f.location, f.size)
	if err != nil {
		return readError(f.location, err)
	}
	defer func() { _ = content.Close() }()
	from := withFooter{ReaderAt: content, start: f.size - footerBytes, footer: make([]byte, footerBytes)}
	if _, err = content.ReadAt(from.footer, from.start); err == nil {
		err = read(from, f.size)
	}
	if err != nil {
		return readError(f.location, err)
	}
	return nil
}

// withFooter serves the end of a file from memory.
type withFooter struct {
	io.ReaderAt
	start  int64
	footer []byte
}

func (w withFooter) ReadAt(p []byte, at int64) (int, error) {
	if at < w.start {
		return w.ReaderAt.ReadAt(p, at)
	}
	return bytes.NewReader(w.footer).ReadAt(p, at-w.start)
}

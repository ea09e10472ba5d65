package tablefile

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/apache/iceberg-go"

	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/parquet"
)

const (
	// wholeBytes is the size up to which a file is read with a single request.
	wholeBytes = 8 << 20
	// wholeForKeysBytes replaces wholeBytes if only the keys are needed. Downloading this much
	// costs about the same as a second request.
	wholeForKeysBytes = 256 << 10
	// footerBytes is how much of the end of a file the first request reads. That usually includes
	// the whole footer.
	footerBytes = 64 << 10
	// keyBufferBytes is the buffer size for reading the keys of a file, and for decoding a file
	// that is already in memory.
	keyBufferBytes = 2 << 20
	// checkRows is the number of rows after which a read checks its context.
	checkRows = 1024
)

// parquetReader consumes an open Parquet file.
type parquetReader func(from io.ReaderAt, size int64) error

// ReadRows calls each for every row of a data file that is not deleted. If each returns an error,
// ReadRows returns that error unwrapped.
func (s *Store) ReadRows(
	ctx context.Context, v *state.View, f *DataFile, schema *parquet.Schema, each func(*parquet.StoredRow) error,
) error {
	if err := s.ReadDeletes(ctx, f); err != nil || f.DeletedRows == f.Rows {
		return err
	}
	read := rowsRead{file: f.File, schema: schema, open: func(read parquetReader) error {
		return s.ReadParquet(ctx, f.Location, f.Format, read)
	}}
	if f.Size <= wholeBytes {
		read.bufferBytes = keyBufferBytes
	}
	return read.run(ctx, v, func(row *parquet.StoredRow) error {
		if f.IsDeleted(row.Position) {
			return nil
		}
		return each(row)
	})
}

// readKeys reads a few columns of all rows, including the deleted rows. If the file is large, it
// downloads only those columns and the footer.
func (s *Store) readKeys(
	ctx context.Context, v *state.View, f *File, schema *parquet.Schema, each func(*parquet.StoredRow) error,
) error {
	read := rowsRead{file: f, schema: schema, bufferBytes: keyBufferBytes, open: func(read parquetReader) error {
		if f.Size <= wholeForKeysBytes {
			return s.ReadParquet(ctx, f.Location, f.Format, read)
		}
		return s.readRanges(ctx, f, read)
	}}
	return read.run(ctx, v, each)
}

// rowsRead is one pass over all rows of a data file.
type rowsRead struct {
	file        *File
	schema      *parquet.Schema
	bufferBytes int
	open        func(parquetReader) error
}

func (r rowsRead) run(ctx context.Context, v *state.View, each func(*parquet.StoredRow) error) error {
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
		source.From = from
		source.Size = size
		source.BufferBytes = r.bufferBytes
		return r.schema.ReadRows(source, take)
	})
	switch {
	case stopped != nil:
		return stopped
	case errors.Is(err, parquet.ErrUnsupported):
		return datafile.Unfit(fmt.Errorf("%w. Rewrite the table's files, for example with rewrite_data_files and the option rewrite-all in Spark", err))
	case err == nil && rows != r.file.Rows:
		return NewReadError(r.file.Location, fmt.Errorf("the file has %d rows, but its manifest specifies %d", rows, r.file.Rows))
	}
	return err
}

// sourceOf returns the column values and the name mapping that the table's metadata supplies for a
// data file.
func sourceOf(v *state.View, f *File) (source parquet.Source, _ error) {
	shape, err := v.ShapeWithSpec(f.Partition.ID.Spec)
	if err != nil {
		return source, err
	}
	if source.Constants, err = f.Partition.Constants(shape.Spec, shape.Schema); err != nil {
		return source, err
	}
	source.Names, err = shape.NameMapping()
	return source, err
}

// ReadParquet opens a data file or a delete file, and passes it to read.
func (s *Store) ReadParquet(ctx context.Context, location string, format iceberg.FileFormat, read parquetReader) error {
	if format != iceberg.ParquetFile {
		return fmt.Errorf("the table has files in %s format, but Forebay can read only Parquet", format)
	}
	content, size, err := s.Open(ctx, location)
	if err != nil {
		return NewReadError(location, err)
	}
	defer func() { _ = content.Close() }()
	var from io.ReaderAt = content
	if size <= wholeBytes {
		whole := make([]byte, size)
		if _, err := io.ReadFull(content, whole); err != nil {
			return NewReadError(location, err)
		}
		from = bytes.NewReader(whole)
	}
	if err := read(from, size); err != nil {
		return NewReadError(location, err)
	}
	return nil
}

// readRanges is like ReadParquet, but downloads only the ranges that read requests. The file must
// be longer than footerBytes.
func (s *Store) readRanges(ctx context.Context, f *File, read parquetReader) error {
	content, err := s.OpenRanges(ctx, f.Location, f.Size)
	if err != nil {
		return NewReadError(f.Location, err)
	}
	defer func() { _ = content.Close() }()
	from := withFooter{ReaderAt: content, start: f.Size - footerBytes, footer: make([]byte, footerBytes)}
	if _, err = content.ReadAt(from.footer, from.start); err == nil {
		err = read(from, f.Size)
	}
	if err != nil {
		return NewReadError(f.Location, err)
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

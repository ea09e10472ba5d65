package output

import (
	"cmp"
	"sync"

	"github.com/apache/iceberg-go"

	"forebay/sinks/format"
	"forebay/sinks/internal/kind/iceberg/datafile/partition"
	"forebay/sinks/parquet"
)

// defaultRowGroupBytes is the default of the setting rowGroupBytes.
const defaultRowGroupBytes = 32 << 20

// Encoding specifies how a data file is encoded.
type Encoding struct {
	Compression format.Compression
	// RowGroupBytes is the size at which a row group is flushed. 0 means 32 MiB.
	RowGroupBytes int
}

// File writes packed rows to one data file, which it creates when the first row arrives.
type File struct {
	collector *Collector
	schema    *parquet.Schema
	partition partition.Partition
	encoding  Encoding

	// open and rows are nil until the first row.
	open *openFile
	rows *parquet.Writer
}

// NewFile returns a File in the partition p, for rows that schema has packed.
func (c *Collector) NewFile(schema *parquet.Schema, p partition.Partition, encoding Encoding) *File {
	encoding.RowGroupBytes = cmp.Or(encoding.RowGroupBytes, defaultRowGroupBytes)
	return &File{collector: c, schema: schema, partition: p, encoding: encoding}
}

// Write adds one or more complete rows.
func (f *File) Write(packed []byte) error {
	if f.open == nil {
		open, err := f.collector.open(f.partition, 1)
		if err != nil {
			return err
		}
		f.open = open
		f.rows = f.schema.NewWriter(open.WriteCloser, codecs()[f.encoding.Compression])
	}
	return writeRows(f.rows, packed, f.encoding.RowGroupBytes)
}

func writeRows(w *parquet.Writer, packed []byte, rowGroupBytes int) error {
	if _, err := w.Write(packed); err != nil || w.Held() < rowGroupBytes {
		return err
	}
	return w.Flush()
}

// Close completes the file, and returns all files of its collector. It returns none if no row was
// written.
func (f *File) Close() ([]iceberg.DataFile, error) {
	if f.open == nil {
		return nil, nil
	}
	if err := f.rows.Close(); err != nil {
		return nil, err
	}
	err := f.open.Complete(f.rows.Summary())
	return f.collector.files, err
}

// codecs lets all files share their encoders, because each encoder uses megabytes of memory.
var codecs = sync.OnceValue(func() map[format.Compression]parquet.Codec {
	all := map[format.Compression]parquet.Codec{}
	for _, name := range []format.Compression{format.None, format.Zstd, format.Snappy, format.Gzip} {
		all[name] = parquet.NewCodec(string(name))
	}
	return all
})

package parquet

import (
	"io"

	"github.com/klauspost/compress/s2"
	pq "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"
	"github.com/parquet-go/parquet-go/compress/snappy"
	"github.com/parquet-go/parquet-go/compress/zstd"
)

// Codec compresses the pages of a file. It is safe for concurrent use.
type Codec = compress.Codec

// NewCodec returns the codec "zstd", "snappy" or "gzip". Any other name gives no compression.
func NewCodec(name string) Codec {
	switch name {
	case "zstd":
		return &zstd.Codec{Level: zstd.SpeedFastest}
	case "snappy":
		return &fastSnappy{}
	case "gzip":
		return &pq.Gzip
	}
	return &pq.Uncompressed
}

// fastSnappy uses the fast level. The library's level takes about twice the time.
type fastSnappy struct{ snappy.Codec }

// Encode implements [Codec].
func (*fastSnappy) Encode(dst, src []byte) ([]byte, error) {
	return s2.EncodeSnappy(dst[:cap(dst)], src), nil
}

// Writer writes one file. One goroutine uses it. After an error it must not be used again.
type Writer struct {
	schema *Schema
	file   *pq.GenericWriter[any]
	// values collects the values of each leaf during one Write.
	values [][]pq.Value
	held   int
}

// NewWriter begins a file.
func (s *Schema) NewWriter(out io.Writer, codec Codec) *Writer {
	options := []pq.WriterOption{
		s.root, pq.Compression(codec), pq.WriteBufferSize(0), pq.DataPageStatistics(false),
		// Every reader supports this page version and encoding. The library's defaults are newer.
		pq.DataPageVersion(1), pq.DefaultEncodingFor(pq.ByteArray, &pq.Plain),
	}
	// Skip the bounds of byte columns, except the topic. The footer would otherwise hold the
	// minimum and the maximum of each row group, however long those values are.
	for _, path := range s.root.Columns() {
		leaf, _ := s.root.Lookup(path...)
		if isTopic := s.header != nil && leaf.ColumnIndex == 0; !isTopic && leaf.Node.Type().Kind() == pq.ByteArray {
			options = append(options, pq.SkipPageBounds(path...))
		}
	}
	return &Writer{schema: s, file: pq.NewGenericWriter[any](out, options...), values: make([][]pq.Value, len(s.columns)+len(s.header))}
}

// Write adds whole packed rows to the current row group, which is in memory.
func (w *Writer) Write(packed []byte) (int, error) {
	w.takeRows(packed)
	for i, leaf := range w.file.ColumnWriters() {
		if len(w.values[i]) == 0 {
			continue
		}
		if _, err := leaf.WriteRowValues(w.values[i]); err != nil {
			return 0, err
		}
		clear(w.values[i])
		w.values[i] = w.values[i][:0]
	}
	w.held += len(packed)
	return len(packed), nil
}

// takeRows moves whole packed rows to the values of the leaves.
func (w *Writer) takeRows(packed []byte) {
	columns := w.schema.columns
	for rest := packed; len(rest) > 0; {
		for i := range columns {
			rest = w.take(rest, &columns[i], i, 0, 0)
		}
		if w.schema.header != nil {
			rest = w.takeHeaders(rest)
		}
	}
}

// take moves one cell to the values of a leaf. The levels are those of the leaf's parent.
func (w *Writer) take(packed []byte, c *column, leaf, repetition, definition int) []byte {
	v, rest := unpack(packed, c.physical)
	if !c.required && packed[0] != cellNull {
		definition++
	}
	w.values[leaf] = append(w.values[leaf], v.Level(repetition, definition, leaf))
	return rest
}

func (w *Writer) takeHeaders(packed []byte) []byte {
	count, rest := unpack(packed, pq.Int64)
	first := len(w.schema.columns)
	if count.Int64() == 0 {
		for leaf := first; leaf < len(w.values); leaf++ {
			w.values[leaf] = append(w.values[leaf], pq.Value{}.Level(0, 0, leaf))
		}
	}
	for n := range int(count.Int64()) {
		for i := range w.schema.header {
			rest = w.take(rest, &w.schema.header[i], first+i, min(n, 1), 1)
		}
	}
	return rest
}

// Held returns the size of the current row group before compression, in bytes.
func (w *Writer) Held() int { return w.held }

// Flush ends the row group and writes it out.
func (w *Writer) Flush() error {
	w.held = 0
	return w.file.Flush()
}

// Close writes the last row group and the footer.
func (w *Writer) Close() error { return w.file.Close() }

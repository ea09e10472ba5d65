package parquet

import (
	"io"

	"github.com/klauspost/compress/s2"
	pq "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"
	"github.com/parquet-go/parquet-go/compress/snappy"
	"github.com/parquet-go/parquet-go/compress/zstd"
	"github.com/parquet-go/parquet-go/format"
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

// PagesBytes is a good size of [Columns] to seal. Smaller pages compress worse.
const PagesBytes = 1 << 20

// Writer writes one file. One goroutine uses it. After an error it must not be used again.
type Writer struct {
	schema *Schema
	codec  Codec
	out    io.Writer
	offset int64
	// group is the current row group. Its last rows are in unsealed, which may be nil.
	group    []*Pages
	unsealed *Columns
	held     int
	written  []format.RowGroup
	index    pageIndex
}

// NewWriter begins a file.
func (s *Schema) NewWriter(out io.Writer, codec Codec) *Writer {
	return &Writer{schema: s, codec: codec, out: out, written: []format.RowGroup{}}
}

// Write adds whole packed rows to the current row group, which is in memory.
func (w *Writer) Write(packed []byte) (int, error) {
	if w.unsealed == nil {
		w.unsealed = w.schema.NewColumns()
	}
	w.held += len(packed)
	if w.unsealed.AddPacked(packed); w.unsealed.Size() < PagesBytes {
		return len(packed), nil
	}
	return len(packed), w.seal()
}

// WritePages adds pages of the Writer's codec to the current row group. p must not be used again.
func (w *Writer) WritePages(p *Pages) error {
	err := w.seal()
	if p.rows > 0 {
		w.group, w.held = append(w.group, p), w.held+p.size
	}
	return err
}

func (w *Writer) seal() error {
	if w.unsealed == nil || w.unsealed.rows == 0 {
		return nil
	}
	p, err := w.unsealed.Seal(w.codec)
	w.group, w.unsealed = append(w.group, p), nil
	return err
}

// Held returns the size of the current row group before compression, in bytes.
func (w *Writer) Held() int { return w.held }

// Flush ends the row group and writes it out.
func (w *Writer) Flush() error {
	err := w.seal()
	if err == nil && w.offset == 0 {
		err = w.write([]byte(magic))
	}
	if err != nil || len(w.group) == 0 {
		return err
	}
	group := format.RowGroup{
		Columns: make([]format.ColumnChunk, len(w.schema.leaves)), FileOffset: w.offset, Ordinal: int16(len(w.written)),
	}
	for i := range group.Columns {
		if err := w.writeChunk(i, &group.Columns[i]); err != nil {
			return err
		}
		group.TotalByteSize += group.Columns[i].MetaData.TotalUncompressedSize
	}
	group.TotalCompressedSize = w.offset - group.FileOffset
	for _, p := range w.group {
		if group.NumRows += int64(p.rows); cap(p.data) <= keepBytes {
			w.schema.idlePages.Put(p)
		}
	}
	clear(w.group)
	w.written, w.group, w.held = append(w.written, group), w.group[:0], 0
	return nil
}

// writeChunk writes the pages that one leaf has in the row group.
func (w *Writer) writeChunk(leaf int, chunk *format.ColumnChunk) error {
	c, meta, start := w.schema.leaves[leaf], &chunk.MetaData, w.offset
	*meta = format.ColumnMetaData{
		Type: format.Type(c.physical), PathInSchema: c.path, Codec: w.codec.CompressionCodec(),
		Encoding: []format.Encoding{format.Plain, format.RLE},
	}
	if c.dictionary {
		if err := w.writeTopics(leaf, meta); err != nil {
			return err
		}
	}
	meta.DataPageOffset = w.offset
	places, row := make([]format.PageLocation, len(w.group)), 0
	for i, pages := range w.group {
		p := &pages.leaves[leaf]
		places[i] = format.PageLocation{Offset: w.offset, CompressedPageSize: int32(p.end - p.start), FirstRowIndex: int64(row)}
		if err := w.write(pages.data[p.start:p.end]); err != nil {
			return err
		}
		row += pages.rows
		meta.NumValues += int64(p.values)
		meta.Statistics.NullCount += int64(p.nulls)
		meta.TotalUncompressedSize += int64(p.uncompressed)
	}
	meta.TotalCompressedSize = w.offset - start
	return w.index.add(chunk, w.indexBounds(leaf, &meta.Statistics), &format.OffsetIndex{PageLocations: places})
}

func (w *Writer) write(b []byte) error {
	w.offset += int64(len(b))
	_, err := w.out.Write(b)
	return err
}

// Close writes the last row group and the footer.
func (w *Writer) Close() error {
	if err := w.Flush(); err != nil {
		return err
	}
	return w.writeFooter()
}

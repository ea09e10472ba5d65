package parquet

import (
	"io"

	"github.com/parquet-go/parquet-go/format"
)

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
	// totals describes each leaf in the written row groups.
	totals []stats
}

// NewWriter begins a file.
func (s *Schema) NewWriter(out io.Writer, codec Codec) *Writer {
	return &Writer{schema: s, codec: codec, out: out, written: []format.RowGroup{}, totals: make([]stats, len(s.leaves))}
}

// Write adds whole packed rows to the current row group, which is in memory.
func (w *Writer) Write(packed []byte) (int, error) {
	if w.unsealed == nil {
		w.unsealed = w.schema.NewColumns()
	}
	w.held += len(packed)
	w.unsealed.AddPacked(packed)
	if w.unsealed.Size() < PagesBytes {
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
	chunks, err := w.schema.chunksOf(w.group, w.codec)
	if err != nil {
		return err
	}
	group := format.RowGroup{
		Columns: make([]format.ColumnChunk, len(w.schema.leaves)), FileOffset: w.offset, Ordinal: int16(len(w.written)),
	}
	for i := range group.Columns {
		if err := w.writeChunk(i, &chunks[i], &group.Columns[i]); err != nil {
			return err
		}
		group.TotalByteSize += group.Columns[i].MetaData.TotalUncompressedSize
	}
	group.TotalCompressedSize = w.offset - group.FileOffset
	for _, p := range w.group {
		group.NumRows += int64(p.rows)
		if cap(p.data) <= keepBytes {
			w.schema.idlePages.Put(p)
		}
	}
	clear(w.group)
	w.written, w.group, w.held = append(w.written, group), w.group[:0], 0
	return nil
}

// writeChunk writes the pages that one leaf has in the row group.
func (w *Writer) writeChunk(leaf int, from *chunk, described *format.ColumnChunk) error {
	c, meta := w.schema.leaves[leaf], &described.MetaData
	*meta = format.ColumnMetaData{
		Type: format.Type(c.physical), PathInSchema: c.path, Codec: w.codec.CompressionCodec(),
		Encoding: []format.Encoding{format.Plain, format.RLE},
	}
	if from.dictionary != nil {
		meta.Encoding, meta.DictionaryPageOffset = append(meta.Encoding, format.RLEDictionary), w.offset
		// These tell a reader that the dictionary has every value, so that it can skip the chunk.
		meta.EncodingStats = []format.PageEncodingStats{
			{PageType: format.DictionaryPage, Encoding: format.Plain, Count: 1},
			{PageType: format.DataPage, Encoding: format.RLEDictionary, Count: int32(len(from.pages))},
		}
		if err := w.writePage(from.dictionary, meta); err != nil {
			return err
		}
	}
	meta.DataPageOffset = w.offset
	var all stats
	places := make([]format.PageLocation, len(from.pages))
	for i := range from.pages {
		p := &from.pages[i]
		places[i] = format.PageLocation{Offset: w.offset, CompressedPageSize: int32(len(p.data)), FirstRowIndex: int64(all.rows)}
		if err := w.writePage(p, meta); err != nil {
			return err
		}
		all.add(c, &p.stats)
	}
	meta.NumValues, meta.Statistics.NullCount = int64(all.values), int64(all.nulls)
	if all.trusted() {
		meta.Statistics.MinValue, meta.Statistics.MaxValue = all.least, all.greatest
	}
	w.totals[leaf].add(c, &all)
	return w.index.add(described, boundsOf(from.pages), &format.OffsetIndex{PageLocations: places})
}

func (w *Writer) writePage(p *page, meta *format.ColumnMetaData) error {
	meta.TotalUncompressedSize += int64(p.sizes.header + p.sizes.body)
	meta.TotalCompressedSize += int64(len(p.data))
	return w.write(p.data)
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

package parquet

import (
	"bytes"
	"encoding/binary"
	"errors"

	pq "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"

	"forebay/internal/base/release"
)

// magic begins and ends a file.
const magic = "PAR1"

// maxIndexBytes bounds the index of a file's pages, which is in memory until the file ends. A file
// with more has no index.
const maxIndexBytes = 8 << 20

// emptyFooter lets the library describe the schema.
func (s *Schema) emptyFooter() (format.FileMetaData, error) {
	var empty bytes.Buffer
	// A GenericWriter would need memory that doubles with each level of nested lists.
	if err := pq.NewWriter(&empty, s.root).Close(); err != nil {
		return format.FileMetaData{}, err
	}
	file, err := pq.OpenFile(bytes.NewReader(empty.Bytes()), int64(empty.Len()))
	if err != nil {
		return format.FileMetaData{}, err
	}
	m := file.Metadata()
	return format.FileMetaData{
		Version: m.Version, Schema: m.Schema, ColumnOrders: m.ColumnOrders,
		// Parquet-java parses this.
		CreatedBy: "forebay version " + release.Version + " (build go)",
	}, nil
}

// pageIndex holds the bounds and the places of a file's pages, encoded.
type pageIndex struct{ bounds, places bytes.Buffer }

func (x *pageIndex) full() bool { return x.bounds.Len()+x.places.Len() > maxIndexBytes }

// add indexes a chunk. bounds may be nil. The chunk's offsets are relative until place is called.
func (x *pageIndex) add(chunk *format.ColumnChunk, bounds *format.ColumnIndex, places *format.OffsetIndex) (err error) {
	if x.full() {
		return nil
	}
	if bounds != nil {
		start := x.bounds.Len()
		err = newThrift(&x.bounds).Encode(bounds)
		chunk.ColumnIndexOffset, chunk.ColumnIndexLength = int64(start), int32(x.bounds.Len()-start)
	}
	start := x.places.Len()
	err = errors.Join(err, newThrift(&x.places).Encode(places))
	chunk.OffsetIndexOffset, chunk.OffsetIndexLength = int64(start), int32(x.places.Len()-start)
	return err
}

// place tells a chunk where in the file the index begins.
func (x *pageIndex) place(chunk *format.ColumnChunk, offset int64) {
	if x.full() {
		*chunk = format.ColumnChunk{MetaData: chunk.MetaData}
		return
	}
	chunk.OffsetIndexOffset += offset + int64(x.bounds.Len())
	if chunk.ColumnIndexLength > 0 {
		chunk.ColumnIndexOffset += offset
	}
}

// boundsOf returns the index of some pages' bounds. It returns nil if some are unknown.
func boundsOf(pages []page) *format.ColumnIndex {
	var index format.ColumnIndex
	for i := range pages {
		p := &pages[i]
		if !p.trusted() {
			return nil
		}
		index.NullPages, index.NullCounts = append(index.NullPages, p.nulls == p.values), append(index.NullCounts, int64(p.nulls))
		index.MinValues, index.MaxValues = append(index.MinValues, p.least), append(index.MaxValues, p.greatest)
	}
	return &index
}

func (w *Writer) writeFooter() error {
	footer, err := w.schema.footer()
	if err != nil {
		return err
	}
	footer.RowGroups = w.written
	for _, group := range w.written {
		footer.NumRows += group.NumRows
		for i := range group.Columns {
			w.index.place(&group.Columns[i], w.offset)
		}
	}
	var tail bytes.Buffer
	if !w.index.full() {
		tail.Write(w.index.bounds.Bytes())
		tail.Write(w.index.places.Bytes())
	}
	start := tail.Len()
	if err := newThrift(&tail).Encode(&footer); err != nil {
		return err
	}
	return w.write(append(binary.LittleEndian.AppendUint32(tail.Bytes(), uint32(tail.Len()-start)), magic...))
}

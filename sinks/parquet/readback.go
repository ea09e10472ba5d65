package parquet

import (
	"errors"
	"fmt"
	"io"

	"github.com/cespare/xxhash/v2"
	pq "github.com/parquet-go/parquet-go"

	"forebay/internal/readback"
)

// Bounds of what is read at a time: bytes of each column, and rows.
const readBytes, readRows = 256 << 10, 16

// Digester gives a packed row the same digest as that row in a file. One goroutine uses it.
type Digester struct {
	schema  *Schema
	names   uint64
	digest  readback.Digest
	scratch []byte
}

// NewDigester returns a Digester for rows of this schema.
func (s *Schema) NewDigester() *Digester {
	return &Digester{schema: s, names: namesDigest(s.root)}
}

func namesDigest(s *pq.Schema) uint64 { return xxhash.Sum64(fmt.Appendf(nil, "%q", s.Columns())) }

// Packed returns the digest of one packed row.
func (d *Digester) Packed(row []byte) uint64 {
	c := d.schema.NewColumns()
	defer c.release()
	c.unpack(row)
	for i, leaf := range d.schema.leaves {
		values := c.leaves[i].values
		for k, level := range c.leaves[i].definitions {
			if leaf.repeated > 0 {
				d.repeat(int(c.leaves[i].repetitions[k]))
			}
			if level < leaf.defined {
				d.digest.Number(tagNull, uint64(level))
				continue
			}
			var plain []byte
			plain, values = leaf.cutPlain(values)
			d.digest.Bytes(byte(leaf.physical), leaf.content(plain))
		}
	}
	return d.digest.Take() ^ d.names
}

// These tags are no physical types. The level after tagNull tells nil from an empty list. That
// after tagRepeat tells [[1,2]] from [[1],[2]].
const tagNull, tagRepeat = 0xFF, 0xFE

func (d *Digester) repeat(level int) {
	if level > 0 {
		d.digest.Number(tagRepeat, uint64(level))
	}
}

func (d *Digester) add(values []pq.Value) {
	for _, v := range values {
		d.repeat(v.RepetitionLevel())
		if v.IsNull() {
			d.digest.Number(tagNull, uint64(v.DefinitionLevel()))
			continue
		}
		d.scratch = v.AppendBytes(d.scratch[:0])
		d.digest.Bytes(byte(v.Kind()), d.scratch)
	}
}

// Read passes each row of a file on. Only rows of whole records have a stream and an offset.
func (d *Digester) Read(from io.ReaderAt, size int64, each func(readback.Row) error) error {
	return eachGroup(from, size, func(group pq.RowGroup) error {
		names := namesDigest(group.Schema())
		return eachRow(group, func(values pq.Row) error {
			d.add(values)
			row := readback.Row{Digest: d.digest.Take() ^ names}
			if d.schema.ofRecord && names == d.names {
				row.Stream, row.Offset = readback.Stream{Topic: values[0].String(), Partition: values[1].Int32()}, values[2].Int64()
			}
			return each(row)
		})
	})
}

// withFile opens a file, of whose columns so many bytes are read at a time.
func withFile(from io.ReaderAt, size int64, buffer int, use func(*pq.File) error) (err error) {
	defer func() { // the library trusts the metadata of a file
		if cause := recover(); cause != nil {
			err = fmt.Errorf("the file is damaged: %v", cause)
		}
	}()
	file, err := pq.OpenFile(from, size, pq.SkipMagicBytes(true), pq.SkipPageIndex(true), pq.SkipBloomFilters(true), pq.ReadBufferSize(buffer))
	if err != nil {
		return err
	}
	return use(file)
}

func eachGroup(from io.ReaderAt, size int64, each func(pq.RowGroup) error) error {
	return withFile(from, size, readBytes, func(file *pq.File) error {
		for _, group := range file.RowGroups() {
			if err := each(group); err != nil {
				return err
			}
		}
		return nil
	})
}

func eachRow(group pq.RowGroup, each func(pq.Row) error) error {
	rows, buffer := group.Rows(), make([]pq.Row, readRows)
	defer func() { _ = rows.Close() }()
	for {
		n, err := rows.ReadRows(buffer)
		for _, values := range buffer[:n] {
			if err := each(values); err != nil {
				return err
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
}

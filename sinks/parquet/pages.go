package parquet

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
	"math/bits"

	pq "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/encoding/rle"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

// Pages holds some rows as one finished page for each column.
type Pages struct {
	data       []byte
	leaves     []page
	rows, size int
	// topics takes the place of the page of a record's topic, which needs the file's dictionary.
	topics []topicRun
}

// page describes a page, with its header.
type page struct {
	// start and end are its place in Pages.data.
	start, end    int
	uncompressed  int
	values, nulls int
	bounds        bounds
}

// Seal encodes and compresses the rows. c must not be used again.
func (c *Columns) Seal(codec Codec) (*Pages, error) {
	s := c.schema
	p, ok := s.idlePages.Get()
	if !ok {
		p = &Pages{leaves: make([]page, len(s.leaves)), data: make([]byte, 0, min(c.sealedBytes, c.size)*9/8)}
	}
	p.data, p.topics, p.rows, p.size = p.data[:0], p.topics[:0], c.rows, c.size
	for i, leaf := range s.leaves {
		b := &c.leaves[i]
		if leaf.dictionary {
			p.topics = appendRuns(p.topics, leaf, b.values)
			continue
		}
		page := &p.leaves[i]
		page.values, page.bounds = len(b.definitions), leaf.boundsOf(b.values)
		page.nulls = page.values - bytes.Count(b.definitions, []byte{leaf.defined})
		err := c.pages.fill(leaf, b)
		if err == nil {
			p.data, err = c.pages.appendPage(p.data, page, dataHeader(page.values, format.Plain), codec)
		}
		if err != nil {
			return nil, fmt.Errorf("encoding column %q: %w", leaf.name, err)
		}
	}
	if cap(p.data) > 2*p.size+64<<10 { // a row group's memory is counted by the size of its rows
		p.data = bytes.Clone(p.data)
	}
	c.sealedBytes = len(p.data)
	c.release()
	return p, nil
}

// pageEncoder makes pages of version 1, which every reader supports.
type pageEncoder struct {
	// body is the content of the next page.
	body, scratch []byte
	header        format.PageHeader
	encoded       bytes.Buffer
	thrift        *thrift.Encoder
}

func dataHeader(values int, encoding format.Encoding) format.PageHeader {
	return format.PageHeader{Type: format.DataPage, DataPageHeader: thrift.New(format.DataPageHeader{
		NumValues: int32(values), Encoding: encoding, DefinitionLevelEncoding: format.RLE, RepetitionLevelEncoding: format.RLE,
	})}
}

// fill makes the body of a buffer's page.
func (e *pageEncoder) fill(c *column, b *leafBuffer) error {
	e.body = e.body[:0]
	if err := e.addLevels(b.repetitions, 1); err != nil {
		return err
	}
	if err := e.addLevels(b.definitions, c.defined); err != nil {
		return err
	}
	if c.physical != pq.Boolean {
		e.body = append(e.body, b.values...)
		return nil
	}
	for i, bit := range b.values {
		if i%8 == 0 {
			e.body = append(e.body, 0)
		}
		e.body[len(e.body)-1] |= bit << (i % 8)
	}
	return nil
}

func (e *pageEncoder) addLevels(levels []byte, highest byte) (err error) {
	if len(levels) == 0 || highest == 0 {
		return nil
	}
	encoding := rle.Encoding{BitWidth: bits.Len8(highest)}
	e.scratch, err = encoding.EncodeLevels(e.scratch, levels)
	e.body = appendSized(e.body, e.scratch)
	return err
}

// appendPage appends the header and the compressed body. It notes their place and size in p.
func (e *pageEncoder) appendPage(dst []byte, p *page, header format.PageHeader, codec Codec) (_ []byte, err error) {
	stored := e.body
	if codec.CompressionCodec() != format.Uncompressed && len(e.body) <= math.MaxInt32 {
		if e.scratch, err = codec.Encode(e.scratch[:0], e.body); err != nil {
			return nil, err
		}
		stored = e.scratch
	}
	if len(stored) > math.MaxInt32 {
		return nil, fmt.Errorf("a page would have %d bytes, which Parquet cannot hold", len(stored))
	}
	header.UncompressedPageSize, header.CompressedPageSize = int32(len(e.body)), int32(len(stored))
	header.CRC = int32(crc32.ChecksumIEEE(stored))
	e.header = header
	e.encoded.Reset()
	if e.thrift == nil {
		e.thrift = newThrift(&e.encoded)
	}
	if err := e.thrift.Encode(&e.header); err != nil {
		return nil, err
	}
	p.start, p.uncompressed = len(dst), e.encoded.Len()+len(e.body)
	dst = append(append(dst, e.encoded.Bytes()...), stored...)
	p.end = len(dst)
	return dst, nil
}

func newThrift(into *bytes.Buffer) *thrift.Encoder {
	return thrift.NewEncoder(new(thrift.CompactProtocol).NewWriter(into))
}

// appendSized appends bytes after their length.
func appendSized(dst, b []byte) []byte {
	return append(binary.LittleEndian.AppendUint32(dst, uint32(len(b))), b...)
}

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

// encoder is the memory with which one goroutine seals rows, or builds chunks.
type encoder struct {
	pageEncoder
	dictionary dictionary
	// joined and numbers are the content of the next page. lookup goes by the numbers of a piece.
	joined          leafBuffer
	numbers, lookup []int32
}

func (s *Schema) takeEncoder(codec Codec) *encoder {
	e, ok := s.idleEncoders.Get()
	if !ok {
		e = &encoder{}
	}
	e.codec = codec
	return e
}

func (s *Schema) giveEncoder(e *encoder) {
	if max(cap(e.body), e.joined.memory(), 4*cap(e.numbers)) <= keepBytes {
		s.idleEncoders.Put(e)
	}
}

// pageSizes are the bytes of a page's header, and of its body before compression.
type pageSizes struct{ header, body int }

// pageEncoder makes pages of version 1, which every reader supports.
type pageEncoder struct {
	codec Codec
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

func (e *pageEncoder) appendPlainPage(dst []byte, c *column, b *leafBuffer) ([]byte, pageSizes, error) {
	if err := e.begin(c, b); err != nil {
		return nil, pageSizes{}, err
	}
	if c.physical == pq.Boolean {
		for i, bit := range b.values {
			if i%8 == 0 {
				e.body = append(e.body, 0)
			}
			e.body[len(e.body)-1] |= bit << (i % 8)
		}
	} else {
		e.body = append(e.body, b.values...)
	}
	return e.appendPage(dst, dataHeader(len(b.definitions), format.Plain), e.body)
}

// appendNumbersPage appends a page of e.joined's levels and e.numbers.
func (e *encoder) appendNumbersPage(dst []byte, c *column) (_ []byte, none pageSizes, err error) {
	if err := e.begin(c, &e.joined); err != nil {
		return nil, none, err
	}
	encoding := rle.Encoding{BitWidth: bits.Len(uint(max(e.dictionary.entries()-1, 1)))}
	if e.scratch, err = encoding.EncodeInt32(e.scratch, e.numbers); err != nil {
		return nil, none, err
	}
	e.body = append(append(e.body, byte(encoding.BitWidth)), e.scratch...)
	return e.appendPage(dst, dataHeader(len(e.joined.definitions), format.RLEDictionary), e.body)
}

func (e *pageEncoder) appendDictionaryPage(dst []byte, d *dictionary) ([]byte, pageSizes, error) {
	return e.appendPage(dst, format.PageHeader{
		Type:                 format.DictionaryPage,
		DictionaryPageHeader: thrift.New(format.DictionaryPageHeader{NumValues: int32(d.entries()), Encoding: format.Plain}),
	}, d.values)
}

// begin starts a body with the levels of a buffer.
func (e *pageEncoder) begin(c *column, b *leafBuffer) error {
	e.body = e.body[:0]
	if err := e.addLevels(b.repetitions, c.repeated); err != nil {
		return err
	}
	return e.addLevels(b.definitions, c.defined)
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

// appendPage appends the header and the compressed body.
func (e *pageEncoder) appendPage(dst []byte, header format.PageHeader, body []byte) (_ []byte, none pageSizes, err error) {
	stored := body
	if e.codec.CompressionCodec() != format.Uncompressed && len(body) <= math.MaxInt32 {
		if e.scratch, err = e.codec.Encode(e.scratch[:0], body); err != nil {
			return nil, none, err
		}
		stored = e.scratch
	}
	if len(stored) > math.MaxInt32 {
		return nil, none, fmt.Errorf("a page would be %d bytes long, which exceeds Parquet's limit", len(stored))
	}
	header.UncompressedPageSize, header.CompressedPageSize = int32(len(body)), int32(len(stored))
	header.CRC = int32(crc32.ChecksumIEEE(stored))
	e.header = header
	e.encoded.Reset()
	if e.thrift == nil {
		e.thrift = newThrift(&e.encoded)
	}
	if err := e.thrift.Encode(&e.header); err != nil {
		return nil, none, err
	}
	return append(append(dst, e.encoded.Bytes()...), stored...), pageSizes{e.encoded.Len(), len(body)}, nil
}

func newThrift(into *bytes.Buffer) *thrift.Encoder {
	return thrift.NewEncoder(new(thrift.CompactProtocol).NewWriter(into))
}

// appendSized appends bytes after their length.
func appendSized(dst, b []byte) []byte {
	return append(binary.LittleEndian.AppendUint32(dst, uint32(len(b))), b...)
}

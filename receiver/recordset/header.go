// Package recordset decodes the data of one partition in a fetch response. This data is a sequence
// of record batches, exactly as producers wrote them to Kafka's log. A batch is decompressed only
// on request and only up to a size limit, so a single message never uses more memory than the
// caller allows.
//
// A Reader must be used by only one goroutine. The package's functions are safe for concurrent use.
package recordset

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
)

// ErrPartial means that the record set ends within a batch. Brokers cut a set at a byte limit.
var ErrPartial = errors.New("the record batch is incomplete")

// ErrCorrupt means that a batch is damaged.
var ErrCorrupt = errors.New("the record batch is corrupt")

// Positions of a batch's fields in Kafka's message format 2. Older formats have offset, length and
// magic at the same positions.
const (
	atOffset     = 0
	atLength     = 8
	atEpoch      = 12
	atMagic      = 16
	atCRC        = 17
	atAttributes = 21
	atLastDelta  = 23
	atFirstTime  = 27
	atMaxTime    = 35
	atProducer   = 43
	atCount      = 57
	atRecords    = 61

	atOldCRC = 12 // in the older formats

	frame = atEpoch // the bytes that the length field does not count
)

// Attributes of a batch.
const (
	codecBits     = 0x07
	appendTimeBit = 0x08
	transactional = 0x10
	controlBit    = 0x20
)

// NoEpoch is the leader epoch of a batch that has none.
const NoEpoch = -1

// Header holds the fields of a batch that can be read without unpacking it.
type Header struct {
	// First and Last are offsets. Compaction may have removed the records at either. Formats
	// before Kafka 0.11 give only Last, and First is set to it.
	First, Last int64
	// Epoch is the leader epoch in which the batch was written, or NoEpoch.
	Epoch int32
	// Size is the batch's length in the record set, in bytes.
	Size int
	// Records is the declared number of records. It is 1 for an old format, which has no count.
	Records int
	// Producer is the producer's id. Transactional means that it wrote the batch in a transaction.
	Producer      int64
	Transactional bool
	// Control means that the batch holds a transaction marker and no records.
	Control bool

	magic       int8
	attributes  int16
	first, most int64 // timestamps
}

// Next reads the header of the first batch in a record set. The error is ErrPartial, or wraps
// ErrCorrupt. The fields may be damaged even without an error, until Check has passed.
func Next(set []byte) (Header, error) {
	if len(set) <= atMagic {
		return Header{}, ErrPartial
	}
	h := Header{First: int64(binary.BigEndian.Uint64(set)), Epoch: NoEpoch, magic: int8(set[atMagic]), Records: 1}
	h.Last = h.First
	length := int64(int32(binary.BigEndian.Uint32(set[atLength:])))
	if length <= atMagic-frame || h.First < 0 {
		return h, fmt.Errorf("%w: the header at offset %d declares a length of %d bytes", ErrCorrupt, h.First, length)
	}
	h.Size = frame + int(length)
	if len(set) < h.Size {
		return h, ErrPartial
	}
	if h.magic < 2 {
		return h, nil
	}
	if h.magic > 2 || h.Size < atRecords {
		return h, fmt.Errorf("%w: the header at offset %d declares format version %d and a size of %d bytes", ErrCorrupt, h.First, h.magic, h.Size)
	}
	h.Epoch = int32(binary.BigEndian.Uint32(set[atEpoch:]))
	h.attributes = int16(binary.BigEndian.Uint16(set[atAttributes:]))
	delta := int32(binary.BigEndian.Uint32(set[atLastDelta:]))
	h.Last = h.First + int64(delta)
	h.first = int64(binary.BigEndian.Uint64(set[atFirstTime:]))
	h.most = int64(binary.BigEndian.Uint64(set[atMaxTime:]))
	h.Producer = int64(binary.BigEndian.Uint64(set[atProducer:]))
	h.Records = int(int32(binary.BigEndian.Uint32(set[atCount:])))
	h.Transactional = h.attributes&transactional != 0
	h.Control = h.attributes&controlBit != 0
	if delta < 0 || h.Last < h.First || h.Records < 0 {
		return h, fmt.Errorf("%w: the header at offset %d declares %d records and a last offset of %d", ErrCorrupt,
			h.First, h.Records, h.Last)
	}
	if !h.dense() {
		// The cause is compaction or damage. Callers continue after Last, so they need to know
		// which.
		return h, h.Check(set)
	}
	return h, nil
}

// dense reports whether the batch declares a record for each of its offsets. The count and the
// last offset then confirm each other.
func (h *Header) dense() bool { return h.magic == 2 && int64(h.Records) == h.Last-h.First+1 }

// Check verifies the checksum of the batch that h was read from. The error wraps ErrCorrupt.
// Kafka's checksum does not cover First and Epoch.
func (h *Header) Check(batch []byte) error {
	var want, got uint32
	if h.magic < 2 {
		want, got = binary.BigEndian.Uint32(batch[atOldCRC:]), crc32.ChecksumIEEE(batch[atMagic:h.Size])
	} else {
		want, got = binary.BigEndian.Uint32(batch[atCRC:]), crc32.Checksum(batch[atAttributes:h.Size], castagnoli)
	}
	if want != got {
		return fmt.Errorf("%w: checksum mismatch at offset %d: computed %08x, expected %08x", ErrCorrupt, h.First, got, want)
	}
	return nil
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Aborts reports whether a control batch marks an aborted transaction. The key of its only record
// is a 16-bit version and a 16-bit type. Type 0 means abort.
func (h *Header) Aborts(batch []byte) bool {
	f := fields{b: batch[atRecords:h.Size]}
	f.length()
	f.skip(1)
	f.number()
	f.number()
	key := f.bytes()
	return h.Control && len(key) >= 4 && key[2] == 0 && key[3] == 0
}

// Compressed reports whether reading the batch may need extra memory. It is always true for old
// formats, whose compression is not known before they are read.
func (h *Header) Compressed() bool { return h.magic < 2 || h.attributes&codecBits != 0 }

package recordset

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/record"
)

// noTimestamp is Kafka's value for a record without a timestamp.
const noTimestamp = -1

// message is a record in format 0 or 1, the formats before Kafka 0.11. The value of a compressed
// message is a sequence of messages, and its offset is that of the last.
type message struct {
	offset, timestamp int64
	codec             kgo.CompressionCodecType
	appendTime        bool // the broker has set the timestamp
	key, value        []byte
	size              int
}

// readMessage reads the first message of a set. It does not verify the checksum.
func readMessage(set []byte) (m message, ok bool) {
	h, err := Next(set)
	if err != nil || h.magic < 0 || h.magic > 1 {
		return m, false
	}
	m = message{offset: h.First, timestamp: noTimestamp, size: h.Size}
	f := fields{b: set[atMagic+1 : h.Size]}
	attributes := f.fixed(1)
	m.codec = kgo.CompressionCodecType(attributes & codecBits)
	if h.magic == 1 {
		m.timestamp, m.appendTime = f.fixed(8), attributes&appendTimeBit != 0
	}
	m.key = f.take(int(int32(f.fixed(4))))
	m.value = f.take(int(int32(f.fixed(4))))
	return m, !f.bad
}

// fixed reads a big-endian number of n bytes, at most 8.
func (f *fields) fixed(n int) int64 {
	var b [8]byte
	copy(b[8-n:], f.take(n))
	return int64(binary.BigEndian.Uint64(b[:]))
}

// take is like the method bytes, but the caller has already read the length.
func (f *fields) take(n int) []byte {
	from := f.b
	if n < 0 {
		return nil
	}
	f.skip(n)
	if f.bad {
		return nil
	}
	return from[:n:n]
}

// openOld opens a message, and checks all the messages inside it.
func (r *Reader) openOld(batch []byte, limit int) error {
	outer, ok := readMessage(batch)
	if !ok {
		return r.broken()
	}
	if outer.codec == kgo.CodecNone {
		r.rest, r.left = batch, 1
		return nil
	}
	unpacked, err := unpack(r.space[:0], outer.value, outer.codec, limit)
	if err != nil {
		return r.h.failed(err, limit)
	}
	r.rest, r.space = unpacked, unpacked
	last := int64(-1)
	for set := unpacked; len(set) > 0; r.left++ {
		h, intact := nextIntact(set)
		m, ok := readMessage(set)
		if !intact || !ok || m.codec != kgo.CodecNone || m.offset <= last || m.offset > outer.offset {
			return r.broken()
		}
		last, set = m.offset, set[h.Size:]
	}
	if r.h.magic == 1 { // its inner offsets are relative
		r.base, r.stamped, r.stamp = outer.offset-last, outer.appendTime, outer.timestamp
	}
	return nil
}

// nextOld reads a message that openOld has checked.
func (r *Reader) nextOld(rec *record.Record) {
	m, _ := readMessage(r.rest)
	r.rest, r.left = r.rest[m.size:], r.left-1
	rec.Offset, rec.Timestamp = r.base+m.offset, m.timestamp
	if r.stamped {
		rec.Timestamp = r.stamp
	}
	rec.Key, rec.Value, rec.Headers = m.key, m.value, rec.Headers[:0]
}

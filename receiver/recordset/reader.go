package recordset

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/record"
)

// Reader reads the records of one batch at a time. The zero value is ready.
type Reader struct {
	h     Header
	rest  []byte // encoded records still to come
	left  int
	last  int64  // offset of the previous record
	space []byte // buffer for the unpacked batch

	deferred   deferredHeaders // of the record that Next has read
	renumbered bool

	// These are for messages in a format before Kafka 0.11.
	base    int64 // what to add to their offsets
	stamped bool  // stamp replaces their timestamps
	stamp   int64
}

// MaxEagerHeaders is the most headers of a record that Next decodes. A header takes as few as 2
// bytes in a batch, but 48 in memory. So the limit on unpacking does not bound them well enough.
const MaxEagerHeaders = 1024

// deferredHeaders are headers that are checked but not decoded.
type deferredHeaders struct {
	count   int
	size    int // bytes of their keys and values
	encoded []byte
}

// Open starts reading the batch that h was read from. The bytes must not change until the next
// Open. A control batch has no records.
//
// A batch that unpacks to more than limit bytes is a *LargeError. Damage wraps ErrCorrupt.
func (r *Reader) Open(batch []byte, h Header, limit int) error {
	*r = Reader{h: h, last: h.First - 1, space: r.space}
	batch = batch[:h.Size]
	if err := h.Check(batch); err != nil {
		return err
	}
	switch {
	case h.Control:
		return nil
	case h.magic < 2:
		return r.openOld(batch, limit)
	case int64(h.Records) > h.Last-h.First+1:
		return r.miswritten("it declares %d records for offsets %d to %d", h.Records, h.First, h.Last)
	}
	r.rest, r.left = batch[atRecords:], h.Records
	codec := kgo.CompressionCodecType(h.attributes & codecBits)
	if codec == kgo.CodecNone {
		return nil
	}
	unpacked, err := unpack(r.space[:0], r.rest, codec, limit)
	if err != nil {
		r.rest, r.left = nil, 0
		return h.failed(err, limit)
	}
	r.rest, r.space = unpacked, unpacked
	return nil
}

// failed converts an error of unpacking to the error that Open returns.
func (h *Header) failed(err error, limit int) error {
	if errors.Is(err, errLarge) {
		return &LargeError{First: h.First, Last: h.Last, Limit: limit}
	}
	return fmt.Errorf("%w: cannot decompress offsets %d to %d: %w", ErrCorrupt, h.First, h.Last, err)
}

// Unpacked returns the size of the buffer for unpacked bytes.
func (r *Reader) Unpacked() int { return cap(r.space) }

// Left returns the number of unread records, according to the batch's header.
func (r *Reader) Left() int { return r.left }

// Drop releases the batch. It also frees the unpack buffer if that is larger than keep.
func (r *Reader) Drop(keep int) {
	if cap(r.space) > keep {
		r.space = nil
	}
	*r = Reader{space: r.space}
}

// Next reads the next record, or returns false at the end. Key, value and headers point into the
// batch. The slice rec.Headers is reused. Topic and partition are not set.
//
// If the record has more than MaxEagerHeaders headers, rec.Headers is empty. See Deferred.
func (r *Reader) Next(rec *record.Record) (bool, error) {
	if r.left == 0 {
		return false, nil
	}
	if r.h.magic < 2 {
		r.nextOld(rec)
		return true, nil
	}
	f := fields{b: r.rest}
	size := f.length()
	if f.bad || size < 0 || size > len(f.b) {
		return false, r.broken()
	}
	r.rest = f.b[size:]
	f.b = f.b[:size]
	f.skip(1) // attributes: unused
	time := f.number()
	rec.Offset = r.h.First + f.number()
	rec.Timestamp = r.h.first + time
	if r.h.attributes&appendTimeBit != 0 {
		rec.Timestamp = r.h.most
	}
	rec.Key = f.bytes()
	rec.Value = f.bytes()
	n := f.length()
	if n < 0 || n > len(f.b) { // a header takes two bytes at least
		return false, r.broken()
	}
	rec.Headers, r.deferred.count, r.deferred.size = rec.Headers[:0], 0, 0
	if n > MaxEagerHeaders {
		r.deferred.count, r.deferred.encoded = n, f.b
		for ; n > 0 && !f.bad; n-- {
			r.deferred.size += len(f.bytes()) + len(f.bytes())
		}
	} else {
		for range n {
			rec.Headers = append(rec.Headers, record.Header{Key: f.bytes(), Value: f.bytes()})
		}
	}
	if f.bad {
		return false, r.broken()
	}
	if rec.Offset != r.last+1 || r.left == 1 {
		if err := r.place(rec); err != nil {
			return false, err
		}
	}
	r.left, r.last = r.left-1, rec.Offset
	return true, nil
}

// place checks the offset that a record states, because a broker does not in an uncompressed
// batch. No record gets the batch's last offset while more of the batch is left. A caller would
// take the batch for finished, and lose the rest.
func (r *Reader) place(rec *record.Record) error {
	switch h := &r.h; {
	case r.left == 1 && len(r.rest) > 0:
		return r.miswritten("offsets %d to %d contain more than the %d records that the header declares", h.First, h.Last, h.Records)
	case r.last < rec.Offset && rec.Offset <= h.Last-int64(r.left-1):
	case h.dense():
		rec.Offset, r.renumbered = r.last+1, true
	default:
		return r.miswritten("a record declares offset %d, so the batch's %d records cannot have ascending offsets between %d and %d",
			rec.Offset, h.Records, h.First, h.Last)
	}
	return nil
}

// Renumbered reports whether Next has corrected an offset in this batch. If a batch has as many
// records as offsets, each record gets the offset of its place, whatever it states.
func (r *Reader) Renumbered() bool { return r.renumbered }

// Deferred returns how many headers Next has left out of its last record, and the bytes of their
// keys and values.
func (r *Reader) Deferred() (count, size int) { return r.deferred.count, r.deferred.size }

// DeferredHeaders decodes those headers into a new slice. The caller bounds their count first.
func (r *Reader) DeferredHeaders() []record.Header {
	f, headers := fields{b: r.deferred.encoded}, make([]record.Header, r.deferred.count)
	for i := range headers {
		headers[i] = record.Header{Key: f.bytes(), Value: f.bytes()}
	}
	return headers
}

func (r *Reader) broken() error {
	r.left, r.rest = 0, nil
	return fmt.Errorf("%w: cannot decode a record in offsets %d to %d", ErrCorrupt, r.h.First, r.h.Last)
}

// miswritten ends a batch whose checksum is right, and whose content contradicts its header.
func (r *Reader) miswritten(format string, args ...any) error {
	r.left, r.rest = 0, nil
	return fmt.Errorf("%w (its producer wrote it incorrectly): %s", ErrCorrupt, fmt.Sprintf(format, args...))
}

// fields reads a record's fields. After the first error, bad is set and all reads return zero.
type fields struct {
	b   []byte
	bad bool
}

func (f *fields) number() int64 {
	if len(f.b) > 0 && f.b[0] < 0x80 { // most have one byte
		u := f.b[0]
		f.b = f.b[1:]
		return int64(u>>1) ^ -int64(u&1)
	}
	v, n := binary.Varint(f.b)
	if n <= 0 {
		f.bad, f.b = true, nil
		return 0
	}
	f.b = f.b[n:]
	return v
}

func (f *fields) length() int {
	n := f.number()
	if n < math.MinInt32 || n > math.MaxInt32 {
		f.bad, f.b = true, nil
		return 0
	}
	return int(n)
}

func (f *fields) skip(n int) {
	if n > len(f.b) {
		f.bad, f.b = true, nil
		return
	}
	f.b = f.b[n:]
}

// bytes returns nil for a negative length. That differs from an empty slice.
func (f *fields) bytes() []byte {
	n := f.length()
	if n < 0 || f.bad {
		return nil
	}
	if n > len(f.b) {
		f.bad, f.b = true, nil
		return nil
	}
	v := f.b[:n:n]
	f.b = f.b[n:]
	return v
}

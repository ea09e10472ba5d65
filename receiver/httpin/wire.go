package httpin

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"math"
	"time"

	"forebay/internal/record"
)

// DESIGN.md draws the frames of a link.
const (
	wireVersion = 1
	// wireExtended is the version of a post that is not plain. Forebay 0.3 cannot read it.
	wireExtended = 2
	headBytes    = 12
	// maxPostFrame leaves room for the lengths of the keys, values and headers.
	maxPostFrame   = MaxBodyBytes + 1<<20
	maxAnswerFrame = 64 << 10
)

var errFrame = errors.New("malformed frame")

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// request is a post on its way to another node.
type request struct {
	id      uint64
	lane    uint32
	timeout time.Duration
	post    *Post
}

type head struct{ length, records, checksum uint32 }

// newFrame starts a frame with room for size more bytes. sealFrame completes it.
func newFrame(size int, numbers ...uint64) []byte {
	b := append(make([]byte, headBytes, headBytes+128+size), wireVersion)
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func sealFrame(b []byte, records int) []byte {
	binary.BigEndian.PutUint32(b, uint32(len(b)-headBytes))
	binary.BigEndian.PutUint32(b[4:], uint32(records))
	binary.BigEndian.PutUint32(b[8:], checksum(b[headBytes:]))
	return b
}

func appendText[T string | []byte](b []byte, text T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

func appendNullable(b, text []byte) []byte {
	if text == nil {
		return append(b, 0)
	}
	return append(binary.AppendUvarint(b, uint64(len(text))+1), text...)
}

func appendFlag(b []byte, set bool) []byte {
	if set {
		return append(b, 1)
	}
	return append(b, 0)
}

func postFrame(q request) []byte {
	p := q.post
	size := record.MaxTopic + p.size() + 4*(len(p.Values)+len(p.RecordKeys)+len(p.Headers))
	b := newFrame(size, q.id, uint64(q.lane), uint64(max(q.timeout.Milliseconds(), 0)))
	b = appendText(appendText(b, p.Receiver), p.Topic)
	b = binary.BigEndian.AppendUint64(append(appendFlag(b, p.Keyed), p.Key[:]...), p.Digest)
	b = appendNullable(b, p.RecordKey)
	if !p.plain() {
		b[headBytes] = wireExtended
		b = binary.AppendUvarint(b, uint64(len(p.Headers)))
		for _, h := range p.Headers {
			b = appendNullable(appendText(b, h.Key), h.Value)
		}
		b = appendFlag(b, p.RecordKeys != nil)
	}
	for i, v := range p.Values {
		if p.RecordKeys == nil {
			b = appendText(b, v)
		} else {
			b = appendNullable(appendNullable(b, p.RecordKeys[i]), v)
		}
	}
	return sealFrame(b, len(p.Values))
}

func answerFrame(id uint64, a Answer) []byte {
	b := newFrame(len(a.Reason), id, uint64(a.Outcome), uint64(a.Partition), uint64(a.First), uint64(a.RetryAfter.Milliseconds()))
	return sealFrame(appendText(b, a.Reason), 0)
}

func readHead(r io.Reader, limit uint32) (head, error) {
	var b [headBytes]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return head{}, err
	}
	h := head{binary.BigEndian.Uint32(b[:]), binary.BigEndian.Uint32(b[4:]), binary.BigEndian.Uint32(b[8:])}
	if h.length == 0 || h.length > limit || h.records > min(h.length, maxRecords) {
		return head{}, errFrame
	}
	return h, nil
}

// fields reads a payload from front to back. After an error it returns zero values.
type fields struct {
	version byte
	rest    []byte
	err     error
}

func readPayload(r io.Reader, h head, newest byte) *fields {
	b := make([]byte, h.length)
	if _, err := io.ReadFull(r, b); err != nil {
		return &fields{err: err}
	}
	if len(b) == 0 || b[0] < wireVersion || b[0] > newest || checksum(b) != h.checksum {
		return &fields{err: errFrame}
	}
	return &fields{version: b[0], rest: b[1:]}
}

func (f *fields) require(ok bool) bool {
	if !ok && f.err == nil {
		f.rest, f.err = nil, errFrame
	}
	return f.err == nil
}

func (f *fields) number(most uint64) uint64 {
	v, n := binary.Uvarint(f.rest)
	if !f.require(n > 0 && v <= most) {
		return 0
	}
	f.rest = f.rest[n:]
	return v
}

func (f *fields) bytes(n uint64) []byte {
	if !f.require(n <= uint64(len(f.rest))) {
		return nil
	}
	b := f.rest[:n:n]
	f.rest = f.rest[n:]
	return b
}

func (f *fields) text() []byte { return f.bytes(f.number(maxPostFrame)) }

func (f *fields) nullable() []byte {
	if n := f.number(maxPostFrame); n > 0 {
		return f.bytes(n - 1)
	}
	return nil
}

func (f *fields) millis() time.Duration {
	return time.Duration(f.number(math.MaxInt64/uint64(time.Millisecond))) * time.Millisecond
}

// readPost accepts only a post that fits into a block.
func readPost(r io.Reader, h head) (request, error) {
	f, p := readPayload(r, h, wireExtended), &Post{}
	q := request{id: f.number(math.MaxUint64), lane: uint32(f.number(math.MaxInt32)), timeout: f.millis(), post: p}
	p.Receiver, p.Topic, p.Keyed = string(f.text()), string(f.text()), f.number(1) == 1
	if b := f.bytes(uint64(len(p.Key)) + 8); b != nil {
		p.Key, p.Digest = record.PostKey(b), binary.BigEndian.Uint64(b[len(p.Key):])
	}
	p.RecordKey = f.nullable()
	if f.version == wireExtended {
		for range f.number(maxHeaders) {
			p.Headers = append(p.Headers, record.Header{Key: f.text(), Value: f.nullable()})
		}
		if f.number(1) == 1 {
			p.RecordKeys = make([][]byte, h.records)
		}
	}
	p.Values = make([][]byte, h.records)
	for i := range p.Values {
		if p.RecordKeys == nil {
			p.Values[i] = f.text()
		} else {
			p.RecordKeys[i], p.Values[i] = f.nullable(), f.nullable()
		}
	}
	f.require(len(f.rest) == 0 && p.fits())
	return q, f.err
}

func readAnswer(r io.Reader) (id uint64, a Answer, err error) {
	h, err := readHead(r, maxAnswerFrame)
	if err != nil {
		return 0, a, err
	}
	f := readPayload(r, h, wireVersion)
	id = f.number(math.MaxUint64)
	a.Outcome, a.Partition = Outcome(f.number(uint64(NoLeader))), int32(f.number(math.MaxInt32))
	a.First, a.RetryAfter, a.Reason = int64(f.number(record.MaxOffset)), f.millis(), string(f.text())
	f.require(len(f.rest) == 0)
	return id, a, f.err
}

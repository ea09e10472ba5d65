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
	headBytes   = 12
	// maxPostFrame leaves room for the lengths of the records.
	maxPostFrame   = MaxBodyBytes + 1<<20
	maxAnswerFrame = 64 << 10
)

var errFrame = errors.New("a malformed frame")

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

func postFrame(q request) []byte {
	p := q.post
	size := record.MaxTopic + p.size() + 4*len(p.Values)
	b := newFrame(size, q.id, uint64(q.lane), uint64(max(q.timeout.Milliseconds(), 0)))
	b = appendText(appendText(b, p.Receiver), p.Topic)
	keyed := byte(0)
	if p.Keyed {
		keyed = 1
	}
	b = binary.BigEndian.AppendUint64(append(append(b, keyed), p.Key[:]...), p.Digest)
	if p.RecordKey == nil {
		b = append(b, 0)
	} else {
		b = append(binary.AppendUvarint(b, uint64(len(p.RecordKey))+1), p.RecordKey...)
	}
	for _, v := range p.Values {
		b = appendText(b, v)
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
	rest []byte
	err  error
}

func readPayload(r io.Reader, h head) *fields {
	b := make([]byte, h.length)
	if _, err := io.ReadFull(r, b); err != nil {
		return &fields{err: err}
	}
	if len(b) == 0 || b[0] != wireVersion || checksum(b) != h.checksum {
		return &fields{err: errFrame}
	}
	return &fields{rest: b[1:]}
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

func (f *fields) millis() time.Duration {
	return time.Duration(f.number(math.MaxInt64/uint64(time.Millisecond))) * time.Millisecond
}

// readPost accepts only a post that fits into a block.
func readPost(r io.Reader, h head) (request, error) {
	f, p := readPayload(r, h), &Post{}
	q := request{id: f.number(math.MaxUint64), lane: uint32(f.number(math.MaxInt32)), timeout: f.millis(), post: p}
	p.Receiver, p.Topic, p.Keyed = string(f.text()), string(f.text()), f.number(1) == 1
	if b := f.bytes(uint64(len(p.Key)) + 8); b != nil {
		p.Key, p.Digest = record.PostKey(b), binary.BigEndian.Uint64(b[len(p.Key):])
	}
	if n := f.number(maxRecordKey + 1); n > 0 {
		p.RecordKey = f.bytes(n - 1)
	}
	p.Values = make([][]byte, h.records)
	for i := range p.Values {
		p.Values[i] = f.text()
	}
	f.require(len(f.rest) == 0 && len(p.Values) > 0 && p.size() <= MaxBodyBytes &&
		p.Receiver != "" && len(record.LogTopic(p.Receiver, p.Topic)) <= record.MaxTopic)
	return q, f.err
}

func readAnswer(r io.Reader) (id uint64, a Answer, err error) {
	h, err := readHead(r, maxAnswerFrame)
	if err != nil {
		return 0, a, err
	}
	f := readPayload(r, h)
	id = f.number(math.MaxUint64)
	a.Outcome, a.Partition = Outcome(f.number(uint64(NoLeader))), int32(f.number(math.MaxInt32))
	a.First, a.RetryAfter, a.Reason = int64(f.number(record.MaxOffset)), f.millis(), string(f.text())
	f.require(len(f.rest) == 0)
	return id, a, f.err
}

package record

import (
	"encoding/binary"
	"fmt"
)

// Buffer holds encoded records of one partition. A claim fills it, and a Sealer turns it into a
// block. Reset keeps the buffer, so a warm Buffer allocates nothing per record. Not safe for
// concurrent use.
type Buffer struct {
	span          Span
	body          []byte
	lastTimestamp int64
	lastKey       int         // where the last record's key begins in body
	hashed        Fingerprint // the last result of Fingerprint
}

// OrderError means that a record's offset is not above the previous one.
type OrderError struct {
	RecordID
	After int64
}

func (e *OrderError) Error() string {
	return fmt.Sprintf("%s/%d: offset %d is out of order, because it follows offset %d", e.Topic, e.Partition, e.Offset, e.After)
}

// LimitError means that the format cannot hold a record. The record is rejected here, because no
// reader would accept a block with it.
type LimitError struct {
	RecordID
	What string
}

func (e *LimitError) Error() string {
	return fmt.Sprintf("%s/%d: the record at offset %d cannot be stored in the log: %s", e.Topic, e.Partition, e.Offset, e.What)
}

// Reset empties the run. base is the partition's next offset.
func (r *Buffer) Reset(topic string, id TopicID, partition int32, base int64) {
	r.span = Span{Topic: topic, TopicID: id, Partition: partition, Base: base, Last: base - 1}
	r.body, r.lastTimestamp, r.hashed = r.body[:0], 0, Fingerprint{}
}

// Append encodes a record's offset, timestamp, key, value and headers. Topic and partition are
// those of the run. Append keeps no reference to rec.
//
// An offset below the next one is an *OrderError. A record beyond MaxBody, MaxHeaders, MaxOffset
// or MaxTopic is a *LimitError. Both leave the run unchanged.
func (r *Buffer) Append(rec *Record) error {
	s := &r.span
	if rec.Offset <= s.Last {
		return &OrderError{RecordID{s.Topic, s.Partition, rec.Offset}, s.Last}
	}
	step := uint64(0)
	if s.Records > 0 {
		step = uint64(rec.Offset - s.Last)
	}
	if what := s.exceededLimit(rec); what != "" {
		return &LimitError{RecordID{s.Topic, s.Partition, rec.Offset}, what}
	}
	b := binary.AppendUvarint(r.body, step)
	// The difference may overflow. The reader's sum overflows back, so every timestamp is exact.
	b = binary.AppendVarint(b, rec.Timestamp-r.lastTimestamp)
	keyAt := len(b)
	b = appendNullable(b, rec.Key)
	b = appendNullable(b, rec.Value)
	b = binary.AppendUvarint(b, uint64(len(rec.Headers)))
	size := len(rec.Key) + len(rec.Value)
	for i := range rec.Headers {
		h := &rec.Headers[i]
		b = appendNullable(b, h.Key)
		b = appendNullable(b, h.Value)
		size += len(h.Key) + len(h.Value)
	}
	if len(b) > MaxBody {
		return &LimitError{RecordID{s.Topic, s.Partition, rec.Offset}, "too large"}
	}
	if s.Records == 0 {
		s.First = rec.Offset
	}
	r.body, r.lastTimestamp, r.lastKey = b, rec.Timestamp, keyAt
	s.Last = rec.Offset
	s.Records++
	s.Bytes += int64(size)
	return nil
}

// Span describes the records appended so far.
func (r *Buffer) Span() Span { return r.span }

// Size is the encoded size so far, in bytes.
func (r *Buffer) Size() int { return len(r.body) }

// Cap is the size of the buffer that Reset keeps, in bytes.
func (r *Buffer) Cap() int { return cap(r.body) }

// Empty reports whether no record was appended since Reset.
func (r *Buffer) Empty() bool { return r.span.Records == 0 }

// exceededLimit names the limit that appending rec would break, or returns "".
func (s *Span) exceededLimit(rec *Record) string {
	switch {
	case rec.Offset > MaxOffset:
		return "offset too large"
	case len(rec.Headers) > MaxHeaders:
		return "too many headers"
	case len(rec.Key)+len(rec.Value) > MaxBody:
		return "too large"
	case s.Records > 0:
		return ""
	case s.Base < 0 || s.Partition < 0:
		return "negative base offset or partition"
	case len(s.Topic) > MaxTopic:
		return "topic name too long"
	}
	return ""
}

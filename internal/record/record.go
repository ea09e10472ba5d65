package record

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Record is one Kafka message. A nil Key or Value is not an empty one.
type Record struct {
	// Topic is the log's name of the topic, which includes the receiver: see LogTopic.
	Topic     string
	Partition int32
	Offset    int64
	// Timestamp is the broker's value, in Unix milliseconds. It may be negative or far in the
	// future.
	Timestamp int64
	Key       []byte
	Value     []byte
	Headers   []Header
}

// Size counts the bytes of key, value and headers.
func (r *Record) Size() int64 {
	n := len(r.Key) + len(r.Value)
	for i := range r.Headers {
		n += len(r.Headers[i].Key) + len(r.Headers[i].Value)
	}
	return int64(n)
}

// Header is one header of a record. Kafka allows keys to repeat and a nil Value.
type Header struct {
	Key   []byte
	Value []byte
}

// TopicID is Kafka's id of one incarnation of a topic. A topic that is deleted and recreated under
// the same name gets a new id.
type TopicID [16]byte

// Position is the log's place in a partition: the topic's id, and the next offset to read.
type Position struct {
	TopicID TopicID
	Next    int64
}

// Span is one partition's share of a block.
type Span struct {
	Topic     string
	TopicID   TopicID
	Partition int32
	// Base is the partition's next offset before this block. First and Last are the offsets of the
	// span's first and last record. After the block, the next offset is Last+1. Compaction and
	// control records may leave holes between Base and First, and between records.
	Base, First, Last int64
	Records           int64
	// Bytes counts keys, values and headers, uncompressed.
	Bytes int64
}

// Range is a range of offsets of one partition, both ends included.
type Range struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	First     int64  `json:"first"`
	Last      int64  `json:"last"`
}

// TopicCount counts the records that a batch has of one topic.
type TopicCount struct {
	Topic   string
	Records int64
}

// BatchID names a batch within a log by lane and sequence number. Numbers start at 1. The text
// form is "<lane>-<20 digits>", and "" for the zero value.
type BatchID struct {
	Lane uint32
	Seq  uint64
}

// String returns the padded form, which sorts as text. File names, ledgers, JSON, piped tables and the
// process log use it, while a message for people uses [ShortBatch].
func (id BatchID) String() string {
	if id.Seq == 0 {
		return ""
	}
	return fmt.Sprintf("%d-%020d", id.Lane, id.Seq)
}

// ShortBatch returns a batch ID without leading zeros, such as "0-42", and "" for the zero value.
func ShortBatch(id BatchID) string {
	if id.Seq == 0 {
		return ""
	}
	return fmt.Sprintf("%d-%d", id.Lane, id.Seq)
}

// ParseBatchID reads what String writes; the digits may be unpadded.
func ParseBatchID(s string) (BatchID, error) {
	lane, seq, ok := strings.Cut(s, "-")
	l, err1 := strconv.ParseUint(lane, 10, 32)
	q, err2 := strconv.ParseUint(seq, 10, 64)
	if !ok || err1 != nil || err2 != nil || q == 0 {
		return BatchID{}, fmt.Errorf("invalid batch ID %q: expected <lane>-<sequence>, such as 0-42", s)
	}
	return BatchID{Lane: uint32(l), Seq: q}, nil
}

// BatchInfo is what the replicated state keeps of a cut batch.
type BatchInfo struct {
	ID BatchID
	// CutAt is the leader's clock at the cut, in Unix milliseconds. It is raised so that it grows
	// strictly from batch to batch. It falls only after a clock was more than a day ahead.
	CutAt   int64
	Records int64
	Bytes   int64
	// FirstIndex and LastIndex bound the log entries between the previous cut and this one.
	// Readers skip the entries that were refused or are not blocks.
	FirstIndex, LastIndex uint64
	// Ranges is empty for an old batch of a log with very many partitions.
	Ranges []Range
	// Letters counts what the batch carries for single sinks. Records and Bytes leave that out.
	Letters []LetterCount
}

// OpenBatch describes the blocks accepted since the last cut.
type OpenBatch struct {
	// Seq is the number that the next cut must carry.
	Seq uint64
	// Records and Bytes include the letters that wait for a batch.
	Records int64
	Bytes   int64
	// Full says that more letters wait than one batch takes.
	Full bool
	// LastCutAt is the CutAt of the previous batch, or 0 if there is none. It is earlier than that
	// if the log's time was set back since.
	LastCutAt int64
}

// SinkState is the replicated part of a sink.
type SinkState struct {
	Name string
	// Cursor is the sequence number of the next batch that the sink needs.
	Cursor uint64
	// Behind counts the cut batches that the sink lacks.
	Behind uint64
	Paused bool
	// Destination is the fingerprint of where the sink writes, taken when the sink was added. An
	// exactly-once sink is refused if its destination has changed.
	Destination string
	// Generation counts the moves of the destination. A copy of the destination with a lower
	// generation is stale.
	Generation uint64
	// Delivered is the batch up to which the destination is complete, according to the log. It is
	// 0 until version 0.3 or later has delivered a batch. While it is 0, the destination cannot be
	// compared with the log.
	Delivered uint64
	// Parked and Dropped count records left out of batches, over all time.
	Parked, Dropped int64
	// Sent counts the records that went to another sink as dead letters, over all time. Redriven
	// counts the parked records that were given to the sink again.
	Sent, Redriven int64
	// Detached says that the sink gets its records from Kafka. Cursor and Delivered then number its
	// chunks, and say nothing about the log's batches.
	Detached bool
	// Joined is the first batch that the sink gets from the log after a backfill. It is 0 if there
	// was none, and until the last chunk is fixed.
	Joined uint64
	// Backfill is the progress of its last backfill, or "". The state does not interpret it.
	Backfill string
}

// Needs returns the first batch that the log keeps for the sink, or math.MaxUint64 for none.
func (s SinkState) Needs() uint64 {
	if s.Detached {
		return cmp.Or(s.Joined, math.MaxUint64)
	}
	return s.Cursor
}

// RecordID names a record within one gateway.
type RecordID struct { //nolint:revive // like BatchID; "ID" alone would not say of what
	Topic     string
	Partition int32
	Offset    int64
}

// Refusal names a record that a sink cannot take. Reason is written for the operator.
type Refusal struct {
	RecordID
	Reason string
}

// Done reports a batch delivered to a sink. Times are Unix milliseconds.
type Done struct {
	Sink      string
	Seq       uint64
	Attempts  uint32
	StartedAt int64
	DoneAt    int64
}

// Parked is the durable reference to a record that a sink refused.
type Parked struct {
	// ID is unique within the lane and never reused.
	ID     uint64
	Sink   string
	Batch  BatchID
	Record RecordID
	Reason string
	Bytes  int64
	At     int64
}

// Base is the first offset of a partition, recorded before its first fetch.
type Base struct {
	Topic     string
	TopicID   TopicID
	Partition int32
	Next      int64
}

// BasesPerEntry is a number of first offsets that always fits into one log entry. Besides its
// topic, each takes less than 64 bytes.
const BasesPerEntry = MaxEntry / (MaxTopic + 64)

// AdvanceReason says why offsets are skipped.
type AdvanceReason uint8

// Reasons for an advance. All but AdvanceControl record a gap.
const (
	// AdvanceControl skips control records, aborted records and holes left by compaction. No data
	// is missing.
	AdvanceControl AdvanceReason = iota + 1
	// AdvanceExpired skips offsets that Kafka deleted before they were read.
	AdvanceExpired
	// AdvanceTruncated moves back to the partition's end after Kafka lost records, as in an
	// unclean election. It is the only advance whose Next is below its Base.
	AdvanceTruncated
	// AdvanceSkipped skips offsets at an operator's request.
	AdvanceSkipped
)

// String returns the word that metrics, the API and the commands show.
func (r AdvanceReason) String() string {
	switch r {
	case AdvanceControl:
		return "control"
	case AdvanceExpired:
		return "expired"
	case AdvanceTruncated:
		return "truncated"
	case AdvanceSkipped:
		return "skipped"
	}
	return fmt.Sprintf("reason %d", r)
}

// Advance moves a partition's next offset without records. It applies only if TopicID and Base
// match the state.
type Advance struct {
	Topic     string
	TopicID   TopicID
	Partition int32
	Base      int64
	Next      int64
	Reason    AdvanceReason
}

// Gap is a range of offsets that Kafka no longer had when Forebay came for it.
type Gap struct {
	Topic       string
	TopicID     TopicID
	Partition   int32
	First, Last int64
	Reason      AdvanceReason
	At          int64
}

// TopicChange records that a topic was deleted and recreated. All its partitions restart at 0.
type TopicChange struct {
	Topic    string
	Old, New TopicID
}

var (
	// ErrRefused means that the state machine rejected an entry, because the state was not as the
	// entry expected. The entry has no effect. Resume from the state's position.
	ErrRefused = errors.New("the state machine rejected the entry")
	// ErrTooNew means that an entry must wait until all nodes can read it.
	ErrTooNew = errors.New("not all nodes support this feature yet")
	// ErrLeadLost ends every operation of a term that is over. The operation's entry may or may
	// not still be committed.
	ErrLeadLost = errors.New("the node lost leadership of the lane")
	// ErrNothingToCut is the result of cutting an empty open batch.
	ErrNothingToCut = errors.New("nothing to cut")
	// ErrReleased means that a batch or entry lies below the floor.
	ErrReleased = errors.New("no longer in the log")
)

// IsPermanent reports whether a retry cannot cure a sink's error. The first error in the chain
// that has the method Permanent decides.
func IsPermanent(err error) bool {
	var p interface{ Permanent() bool }
	return errors.As(err, &p) && p.Permanent()
}

// Clone copies a record out of a decoder's buffers. A nil key or value stays nil.
func Clone(rec *Record) *Record {
	c := *rec
	c.Key, c.Value = bytes.Clone(rec.Key), bytes.Clone(rec.Value)
	c.Headers = nil
	for _, h := range rec.Headers {
		c.Headers = append(c.Headers, Header{Key: bytes.Clone(h.Key), Value: bytes.Clone(h.Value)})
	}
	return &c
}

// IDOf names a record.
func IDOf(rec *Record) RecordID {
	return RecordID{Topic: rec.Topic, Partition: rec.Partition, Offset: rec.Offset}
}

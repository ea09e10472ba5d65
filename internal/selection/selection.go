// Package selection defines which records of a batch a sink receives.
//
// A sink receives the records of the topics that applied to it at that batch, except for records
// that its destination already contained when it was adopted. After those, it receives the dead
// letters and redriven records that the batch carries for it, which this package calls letters. A
// record that the sink has refused remains part of the selection, so that the records after it keep
// their indexes.
//
// The batcher delivers according to this definition. The audit, rewind, replay, tail and trace
// commands use it to determine what was delivered or will be delivered.
package selection

import (
	"sort"

	"forebay/internal/record"
)

// Rules decide what one sink gets from each batch of one lane. The zero value selects every record.
// Rules are safe for concurrent use.
type Rules struct {
	// Sink is the name to which the sink's letters are addressed.
	Sink   string
	Routes Routes
	// Adopted returns the test for the records of a batch that the destination has from an earlier
	// log. Both the field and its result may be nil. In each partition, the test must be true below
	// some offset, and false from that offset on.
	Adopted func(seq uint64) func(*record.Record) bool
}

// At returns the selection of one batch, with no refused records.
func (r Rules) At(seq uint64) Selection {
	s := Selection{sink: r.Sink, seq: seq, topics: r.Routes.At(seq)}
	if r.Adopted != nil {
		s.adopted = r.Adopted(seq)
	}
	return s
}

// Selection is what one sink gets from one batch. It is not safe for concurrent use.
type Selection struct {
	sink    string
	seq     uint64
	topics  func(topic string) bool
	adopted func(*record.Record) bool
	refused func(record.RecordID) bool
}

// WithRefusals returns a copy that marks the sink's refused records, as [Item.Refused]. A nil test
// marks none.
func (s Selection) WithRefusals(refused func(record.RecordID) bool) Selection {
	s.refused = refused
	return s
}

// Topics returns the test for the sink's topics in the form that the log's readers accept: nil means
// all topics.
func (s *Selection) Topics() func(topic string) bool { return s.topics }

// HasTopic reports whether the sink gets a topic with this batch.
func (s *Selection) HasTopic(topic string) bool { return s.topics == nil || s.topics(topic) }

// Whole reports whether the selection is known to have every record of the batch.
func (s *Selection) Whole() bool { return s.topics == nil && s.adopted == nil }

// Verdict says whether a record of a batch is in a selection, or why it is not.
type Verdict uint8

// The verdicts.
const (
	Included Verdict = iota
	// OtherTopic means that the sink does not get the record's topic.
	OtherTopic
	// Adopted means that the destination already had the record when it was adopted.
	Adopted
)

// Judge returns the verdict on a record of the batch. Do not ask about letters, which are addressed
// to a sink whatever their topics and offsets are.
func (s *Selection) Judge(rec *record.Record) Verdict {
	switch {
	case !s.HasTopic(rec.Topic):
		return OtherTopic
	case s.isAdopted(rec):
		return Adopted
	}
	return Included
}

// Includes reports whether the verdict of [Selection.Judge] is Included.
func (s *Selection) Includes(rec *record.Record) bool { return s.Judge(rec) == Included }

func (s *Selection) isAdopted(rec *record.Record) bool { return s.adopted != nil && s.adopted(rec) }

// Ranges narrows the offset ranges of the batch to those in the selection. It does not change its
// argument.
func (s *Selection) Ranges(ofBatch []record.Range) []record.Range {
	var selected []record.Range
	for _, r := range ofBatch {
		if !s.HasTopic(r.Topic) {
			continue
		}
		includes := func(n int) bool {
			return !s.isAdopted(&record.Record{Topic: r.Topic, Partition: r.Partition, Offset: r.First + int64(n)})
		}
		if !includes(0) {
			r.First += int64(sort.Search(int(max(1, r.Last-r.First+1)), includes))
			if r.First > r.Last {
				continue
			}
		}
		selected = append(selected, r)
	}
	return selected
}

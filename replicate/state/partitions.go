package state

import "forebay/internal/record"

// maxHistory bounds each of the lists of gaps, rewinds and topic changes. The newest are kept.
const maxHistory = 65536

type topic struct {
	name       string
	id         record.TopicID
	partitions map[int32]*partition
}

type partition struct {
	topic  *topic
	number int32
	next   int64
	// runs are the offsets that the open batch holds. The next span extends the last run, unless
	// split is set.
	runs  []offsetRange
	split bool
	// openRecords counts the records in those runs. Snapshots leave it out.
	openRecords int64
	// epochs are the newest known leader epochs. Their numbers and their offsets ascend.
	epochs []epoch
	// last is the last record that was read, as long as only holes follow it.
	last record.Fingerprint
	// unfinished is the unfinished large block that this partition is in, or nil.
	unfinished *largeBlock
	// seen is the index of the last entry that was checked against this partition. It detects a
	// partition that one entry names twice. Snapshots leave it out.
	seen uint64
}

// offsetRange is a run of offsets, both ends included.
type offsetRange struct{ first, last int64 }

// TopicReplaced is a topic change that was accepted.
type TopicReplaced struct {
	record.TopicChange
	// Suspect is as in [TopicChange]. Index is the index of the change itself.
	Suspect, Index uint64
	At             int64
}

func (s *State) partition(topic string, number int32) *partition {
	if t := s.topics[topic]; t != nil {
		return t.partitions[number]
	}
	return nil
}

func (s *State) applyBases(e Bases) error {
	if err := checkTime(e.At); err != nil {
		return err
	}
	ids := map[string]record.TopicID{}
	seen := make(map[topicPartition]bool, len(e.Bases))
	for _, b := range e.Bases {
		if b.Topic == "" || b.Partition < 0 || b.Next < 0 {
			return refused("%q/%d cannot start at offset %d", b.Topic, b.Partition, b.Next)
		}
		id, known := ids[b.Topic]
		if t := s.topics[b.Topic]; !known && t != nil {
			id, known = t.id, true
		}
		if known && id != b.TopicID {
			return refused("topic %q has ID %x in the log, not %x", b.Topic, id, b.TopicID)
		}
		ids[b.Topic] = b.TopicID
		if seen[topicPartition{b.Topic, b.Partition}] {
			return refused("the entry contains two start offsets for %q/%d", b.Topic, b.Partition)
		}
		seen[topicPartition{b.Topic, b.Partition}] = true
	}
	for _, b := range e.Bases {
		t := s.topics[b.Topic]
		if t == nil {
			t = &topic{name: b.Topic, id: b.TopicID, partitions: map[int32]*partition{}}
			s.topics[b.Topic] = t
		}
		if t.partitions[b.Partition] == nil {
			t.partitions[b.Partition] = &partition{topic: t, number: b.Partition, next: b.Next}
		}
	}
	s.advanceClock(e.At)
	return nil
}

// partitionAt returns a partition if it has this topic id and its next offset is base. Otherwise
// it returns a refusal.
func (s *State) partitionAt(topic string, number int32, id record.TopicID, base int64) (*partition, error) {
	p := s.partition(topic, number)
	if p == nil {
		return nil, refused("%q/%d has no position yet; its start offset must be recorded first", topic, number)
	}
	if p.topic.id != id {
		return nil, refused("topic %q has ID %x in the log, not %x", topic, p.topic.id, id)
	}
	if p.next != base {
		return nil, refused("the next offset of %q/%d is %d, not %d", topic, number, p.next, base)
	}
	return p, nil
}

func (s *State) applyAdvance(e Advance) error {
	if err := checkTime(e.At); err != nil {
		return err
	}
	p, err := s.partitionAt(e.Topic, e.Partition, e.TopicID, e.Base)
	if err != nil {
		return err
	}
	gap := record.Gap{
		Topic: p.topic.name, TopicID: e.TopicID, Partition: e.Partition,
		First: e.Base, Last: e.Next - 1, Reason: e.Reason, At: e.At,
	}
	forward := e.Next > e.Base
	switch e.Reason {
	case record.AdvanceControl, record.AdvanceExpired, record.AdvanceSkipped:
	case record.AdvanceTruncated:
		gap.First, gap.Last = e.Next, e.Base-1
		forward = e.Next < e.Base && e.Next >= 0
	default:
		return refused("unknown advance reason %d", e.Reason)
	}
	if !forward {
		return refused("cannot advance %q/%d from offset %d to %d with reason %d", e.Topic, e.Partition, e.Base, e.Next, e.Reason)
	}
	if p.unfinished != nil {
		s.abandon(p.unfinished)
	}
	p.next = e.Next
	if e.Next < e.Base {
		p.forgetEpochs(e.Next)
	}
	if e.Reason != record.AdvanceControl {
		p.split, p.last = len(p.runs) > 0, record.Fingerprint{}
		s.gaps = append(s.gaps, gap)
		if over := len(s.gaps) - maxHistory; over > 0 {
			s.gaps = s.gaps[over:]
			s.gapsForgotten += uint64(over)
		}
	}
	s.advanceClock(e.At)
	return nil
}

func (s *State) applyTopicChange(e TopicChange) error {
	if err := checkTime(e.At); err != nil {
		return err
	}
	t := s.topics[e.Topic]
	if t == nil {
		return refused("topic %q has no positions", e.Topic)
	}
	if t.id != e.Old {
		return refused("topic %q has ID %x in the log, not %x", e.Topic, t.id, e.Old)
	}
	if e.New == e.Old {
		return refused("topic %q already has ID %x", e.Topic, e.New)
	}
	if e.Suspect > s.applied {
		return refused("the suspect index %d is later than the topic change itself", e.Suspect)
	}
	for _, p := range t.partitions {
		if p.unfinished != nil {
			s.abandon(p.unfinished)
		}
		p.next, p.epochs, p.last = 0, nil, record.Fingerprint{}
		p.split = len(p.runs) > 0
	}
	t.id = e.New
	c := TopicReplaced{TopicChange: e.TopicChange, Suspect: e.Suspect, Index: s.applied, At: e.At}
	c.Topic = t.name
	s.changes = append(s.changes, c)
	if over := len(s.changes) - maxHistory; over > 0 {
		s.changes = s.changes[over:]
	}
	s.advanceClock(e.At)
	return nil
}

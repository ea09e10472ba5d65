package state

import (
	"fmt"
	"slices"

	"forebay/internal/record"
)

// maxEpochs bounds the leader epochs per partition. The newest are kept.
const maxEpochs = 16

// epoch is a Kafka leader epoch and the offset at which it begins.
type epoch struct {
	number int32
	from   int64
}

func (s *State) applyEpochs(e Epochs) error {
	if err := checkTime(e.At); err != nil {
		return err
	}
	for i := range e.Epochs {
		v := &e.Epochs[i]
		p, err := s.partitionAt(v.Topic, v.Partition, v.TopicID, v.From)
		if err != nil {
			return err
		}
		if p.seen == s.applied {
			return refused("the entry contains two leader epochs for %q/%d", v.Topic, v.Partition)
		}
		p.seen = s.applied
		if known := p.epochBefore(v.From); v.Epoch < max(known, 0) {
			return refused("invalid leader epoch %[3]d for %[1]q/%[2]d: the last recorded epoch is %[4]d", v.Topic, v.Partition, v.Epoch, known)
		}
	}
	for i := range e.Epochs {
		v := &e.Epochs[i]
		s.partition(v.Topic, v.Partition).begin(epoch{v.Epoch, v.From})
	}
	s.advanceClock(e.At)
	return nil
}

// epochBefore returns the newest epoch that began before offset, or -1.
func (p *partition) epochBefore(offset int64) int32 {
	for _, v := range slices.Backward(p.epochs) {
		if v.from < offset {
			return v.number
		}
	}
	return -1
}

// begin records an epoch. It replaces one that began at the same offset, even a higher one,
// because that one had no records.
func (p *partition) begin(v epoch) {
	p.forgetEpochs(v.from)
	if v.number == p.epochBefore(v.from) {
		return
	}
	p.epochs = append(p.epochs, v)
	if over := len(p.epochs) - maxEpochs; over > 0 {
		p.epochs = slices.Delete(p.epochs, 0, over)
	}
}

// forgetEpochs forgets the epochs that begin at from or later.
func (p *partition) forgetEpochs(from int64) {
	for n := len(p.epochs); n > 0 && p.epochs[n-1].from >= from; n-- {
		p.epochs = p.epochs[:n-1]
	}
}

func (s *State) applyRewind(e Rewind) error {
	if err := checkTime(e.At); err != nil {
		return err
	}
	p, err := s.partitionAt(e.Topic, e.Partition, e.TopicID, e.Base)
	if err != nil {
		return err
	}
	if e.Next < 0 || e.Next >= e.Base {
		return refused("cannot rewind %q/%d from offset %d to %d", e.Topic, e.Partition, e.Base, e.Next)
	}
	if len(p.runs) > 0 {
		return fmt.Errorf("%w: cannot rewind %q/%d from offset %d to %d until the batch is cut", record.ErrInOpenBatch, e.Topic, e.Partition, e.Base, e.Next)
	}
	if p.unfinished != nil {
		s.abandon(p.unfinished)
	}
	p.next, p.last = e.Next, record.Fingerprint{}
	p.forgetEpochs(e.Next)
	s.rewound = append(s.rewound, record.Rewound{
		Topic: p.topic.name, TopicID: e.TopicID, Partition: e.Partition, First: e.Next, Last: e.Base - 1, At: e.At,
	})
	if over := len(s.rewound) - maxHistory; over > 0 {
		s.rewound = s.rewound[over:]
	}
	s.advanceClock(e.At)
	return nil
}

// Epochs lists the newest known leader epochs of a partition, oldest first.
func (s *State) Epochs(topic string, partition int32) []record.Epoch {
	p := s.partition(topic, partition)
	if p == nil {
		return nil
	}
	var out []record.Epoch
	for _, v := range p.epochs {
		out = append(out, record.Epoch{Topic: p.topic.name, TopicID: p.topic.id, Partition: partition, Epoch: v.number, From: v.from})
	}
	return out
}

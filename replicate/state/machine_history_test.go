package state

import (
	"fmt"
	"slices"

	"pgregory.net/rapid"

	"forebay/internal/record"
)

// This file extends the model and the machine with the entries that version 0.3 adds.

// history applies an Epochs, Rewind, SinkBack or SinkPlace entry to the model. It reports whether
// the entry is accepted.
func (m *model) history(entry any) bool {
	switch e := entry.(type) {
	case Epochs:
		return m.begins(e.Epochs)
	case Rewind:
		at := topicPartition{e.Topic, e.Partition}
		if m.positions[at] != (record.Position{TopicID: e.TopicID, Next: e.Base}) || slices.ContainsFunc(m.open, func(r rec) bool { return r.at() == at }) {
			return false
		}
		m.void(func(c claim) bool { return c.topic == e.Topic && c.partition == e.Partition })
		m.positions[at] = record.Position{TopicID: e.TopicID, Next: e.Next}
		m.lost(at, e.TopicID, e.Next, e.Base)
		m.rewound = append(m.rewound, record.Rewound{Topic: e.Topic, TopicID: e.TopicID, Partition: e.Partition, First: e.Next, Last: e.Base - 1, At: e.At})
		return true
	case SinkBack:
		return m.sinkBack(e)
	case SinkPlace:
		k := m.sinks[e.Name]
		if k == nil || k.destination != e.From || e.Generation != k.generation+1 {
			return false
		}
		k.destination, k.generation = e.To, e.Generation
		return true
	}
	panic(fmt.Sprintf("%T is no history", entry))
}

func (r *rec) at() topicPartition { return topicPartition{r.id.Topic, r.id.Partition} }

func (m *model) begins(epochs []record.Epoch) bool {
	for _, e := range epochs {
		known := m.written(e)
		if m.positions[topicPartition{e.Topic, e.Partition}] != (record.Position{TopicID: e.TopicID, Next: e.From}) || (len(known) > 0 && known[len(known)-1].Epoch > e.Epoch) {
			return false
		}
	}
	for _, e := range epochs {
		at := topicPartition{e.Topic, e.Partition}
		m.epochs[at] = m.written(e)
		if known := m.epochs[at]; len(known) > 0 && known[len(known)-1].Epoch == e.Epoch {
			continue
		}
		m.epochs[at] = append(m.epochs[at], e)
		m.epochs[at] = m.epochs[at][max(0, len(m.epochs[at])-maxEpochs):]
	}
	return true
}

// written returns the partition's known epochs that have records when epoch e begins.
func (m *model) written(e record.Epoch) []record.Epoch {
	known := slices.Clone(m.epochs[topicPartition{e.Topic, e.Partition}])
	return slices.DeleteFunc(known, func(k record.Epoch) bool { return k.From == e.From })
}

// lost forgets the records and epochs in a range of offsets. Kafka now has other records there, or
// none.
func (m *model) lost(at topicPartition, id record.TopicID, from, to int64) {
	for o := from; o < to; o++ {
		delete(m.accepted, fmt.Sprint(record.RecordID{Topic: at.topic, Partition: at.partition, Offset: o}, id))
	}
	m.epochs[at] = slices.DeleteFunc(m.epochs[at], func(k record.Epoch) bool { return k.From >= from })
}

func (m *model) sinkBack(e SinkBack) bool {
	k := m.sinks[e.Name]
	if e.Term != m.term || k == nil || k.cursor != e.Cursor || e.To >= e.Cursor || len(m.batches) == 0 || e.To < m.after(0) {
		return false
	}
	k.cursor, k.delivered = m.after(e.To-1), 0
	for seq := range m.batches {
		if seq < e.To {
			k.delivered = max(k.delivered, seq)
		}
	}
	if k.delivered == 0 {
		k.delivered = e.To - 1
	}
	return true
}

// checkHistory compares the fields that version 0.3 adds. The check of the sinks covers the new
// fields of a sink.
func (x *machine) checkHistory(rt *rapid.T) {
	same(rt, "rewound", x.m.rewound, x.log.s.RewoundAfter(0, maxHistory))
	for at := range x.m.positions {
		same(rt, fmt.Sprint("epochs of ", at), append([]record.Epoch(nil), x.m.epochs[at]...), x.log.s.Epochs(at.topic, at.partition))
	}
}

func (x *machine) epochs(rt *rapid.T) {
	e := Epochs{At: x.now(rt)}
	for range rapid.IntRange(1, 2).Draw(rt, "partitions") {
		c := x.claim(rt)
		at := topicPartition{c.topic, c.partition}
		if slices.ContainsFunc(e.Epochs, func(v record.Epoch) bool { return v.Topic == c.topic && v.Partition == c.partition }) {
			continue
		}
		var last int32
		if known := x.m.epochs[at]; len(known) > 0 {
			last = known[len(known)-1].Epoch
		}
		number := max(0, last+rapid.Int32Range(-1, 2).Draw(rt, "epoch"))
		e.Epochs = append(e.Epochs, record.Epoch{Topic: c.topic, TopicID: c.id, Partition: c.partition, Epoch: number, From: c.base})
	}
	x.propose(rt, e)
}

func (x *machine) rewind(rt *rapid.T) {
	c := x.claim(rt)
	r := record.Rewind{Topic: c.topic, TopicID: c.id, Partition: c.partition, Base: c.base, Next: c.base - rapid.Int64Range(1, 9).Draw(rt, "by")}
	if r.Next < 0 {
		rt.Skip("nothing to take back")
	}
	if rapid.Bool().Draw(rt, "cut first") {
		x.cut(rt)
	}
	x.propose(rt, Rewind{Rewind: r, At: x.now(rt)})
}

func (x *machine) sinkBack(rt *rapid.T) {
	name, cursor := x.atCursor(rt)
	to := cursor - min(cursor, rapid.Uint64Range(0, 4).Draw(rt, "by"))
	x.propose(rt, SinkBack{Name: name, Term: x.term(rt), Cursor: cursor, To: to, At: x.now(rt)})
}

// again delivers a batch and sets a sink back. The second delivery leaves out the records that the
// sink refused in the first.
func (x *machine) again(rt *rapid.T) {
	x.block(rt)
	x.cut(rt)
	x.refuse(rt)
	x.done(rt)
	x.sinkBack(rt)
}

func (x *machine) clockBack(rt *rapid.T) {
	x.send(rt, &proposal{entry: ClockBack{Term: x.m.term, From: x.log.s.Latest(), At: x.now(rt)}})
}

func (x *machine) sinkPlace(rt *rapid.T) {
	name := x.sinkName(rt)
	e := SinkPlace{Name: name, To: rapid.SampledFrom([]string{"", "here", "there"}).Draw(rt, "to"), Generation: 1, At: x.now(rt)}
	if k := x.m.sinks[name]; k != nil {
		e.From, e.Generation = k.destination, k.generation+rapid.Uint64Range(1, 2).Draw(rt, "generation")
	}
	x.propose(rt, e)
}

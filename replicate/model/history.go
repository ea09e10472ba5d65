package model

import (
	"slices"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// electLeader elects a new leader of the partition. That leader may lack the last records, whose
// offsets then go to new ones.
func (p *partition) electLeader(w *World) {
	p.epoch++
	if w.chance(2) && p.end > p.start {
		p.end = p.start + w.rng.Int64N(p.end-p.start)
		p.acked = min(p.acked, p.end)
		keep := len(p.records)
		for keep > 0 && w.source.records[p.records[keep-1]].offset >= p.end {
			keep--
		}
		p.records = slices.Clone(p.records[:keep])
		// After a rewind, an old block or advance could fit the partition's offset again. The
		// receiver proposes each only once, and rewinds only when none is in flight.
		w.pool = slices.DeleteFunc(w.pool, func(e entry) bool { return p.isMovedBy(w, e) })
	}
	p.begins = slices.DeleteFunc(p.begins, func(e record.Epoch) bool { return e.From >= p.end })
	p.begins = append(p.begins, record.Epoch{Epoch: p.epoch, From: p.end})
	w.note("%s/%d has leader epoch %d from %d on", p.topic.name, p.number, p.epoch, p.end)
}

// isMovedBy tells whether an entry is a block or an advance of the partition.
func (p *partition) isMovedBy(w *World, e entry) bool {
	if e.serials != nil {
		return w.source.records[e.serials[0]].partition == p
	}
	decoded, _ := state.Decode(e.data)
	a, ok := decoded.(state.Advance)
	return ok && a.Topic == p.topic.name && a.Partition == p.number
}

// endOf answers OffsetForLeaderEpoch: the newest epoch not above the given one, and its end.
func (p *partition) endOf(epoch int32) (known int32, end int64) {
	known, end = -1, p.end
	for _, e := range slices.Backward(p.begins) {
		if e.Epoch <= epoch {
			return e.Epoch, end
		}
		end = e.From
	}
	return known, 0
}

// epochAt returns the epoch in which an offset was written.
func (p *partition) epochAt(offset int64) int32 {
	for _, e := range slices.Backward(p.begins) {
		if e.From <= offset {
			return e.Epoch
		}
	}
	return 0
}

// follow binds a reader to the partition's current leader, once nothing is in flight. It rewinds
// to the offset where Kafka's history and the log diverge.
func (n *node) follow(p *partition, pos record.Position, epochs []record.Epoch) {
	l := n.lead
	r := &l.readers[p.at]
	r.valid = false
	if l.inFlight > 0 || l.cutting {
		return
	}
	next := divergence(p, epochs, pos.Next)
	switch {
	case next == pos.Next:
		r.leader = p.epoch + 1
	case n.st.Open().Records > 0:
		n.cutBatch()
	default:
		back := record.Rewind{Topic: p.topic.name, TopicID: p.id, Partition: p.number, Base: pos.Next, Next: next}
		n.move(state.Encode(state.Rewind{Rewind: back, At: n.clock()}))
	}
}

// divergence returns the offset up to which Kafka and the log agree, by their leader epochs.
func divergence(p *partition, own []record.Epoch, next int64) int64 {
	behind := next // the end of the log's records of the current epoch
	for _, e := range slices.Backward(own) {
		known, end := p.endOf(e.Epoch)
		if known == e.Epoch {
			return min(end, behind)
		}
		behind = e.From
	}
	return behind
}

// recordEpoch reports whether the log knows the epoch of the next records. If not, it proposes the
// epoch once nothing is in flight.
func (n *node) recordEpoch(p *partition, epochs []record.Epoch, from int64, epoch int32) bool {
	if len(epochs) > 0 && epochs[len(epochs)-1].Epoch >= epoch {
		return true
	}
	l := n.lead
	l.readers[p.at].valid = false
	if l.inFlight == 0 {
		begins := record.Epoch{Topic: p.topic.name, TopicID: p.id, Partition: p.number, Epoch: epoch, From: from}
		n.move(state.Encode(state.Epochs{Epochs: []record.Epoch{begins}, At: n.clock()}))
	}
	return false
}

// goBack applies a rewind. The log keeps its records, and continues with Kafka's new history.
func (t *oracle) goBack(w *World, e state.Rewind) {
	at := incarnation{w.source.partition(e.Topic, e.Partition), e.TopicID}
	taken := t.taken[at]
	for len(taken) > 0 && w.source.records[taken[len(taken)-1]].offset >= e.Next {
		taken = taken[:len(taken)-1]
	}
	t.taken[at] = slices.Clone(taken)
}

// unique checks that no two records of a batch have the same id.
func (t *oracle) unique(w *World, seq uint64) {
	names := map[record.RecordID]int32{}
	for _, s := range t.batches[seq] {
		r := &w.source.records[s]
		id := record.RecordID{Topic: r.partition.topic.name, Partition: r.partition.number, Offset: r.offset}
		if other, twice := names[id]; twice {
			w.fail("batch %d has the records %d and %d, both %v", seq, other, s, id)
		}
		names[id] = s
	}
}

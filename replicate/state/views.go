package state

import (
	"cmp"
	"maps"
	"slices"

	"forebay/internal/record"
)

// The methods below return copies, or share data that never changes. Their results are safe to
// keep, but their slices must not be modified.

// PartitionPosition is a partition and its position.
type PartitionPosition struct {
	Topic     string
	Partition int32
	record.Position
}

// Identity returns the lane's Form entry, or false if the lane is not formed yet.
func (s *State) Identity() (Form, bool) { return s.form, s.formed }

// Term is the term of the last Begin, 0 before the first.
func (s *State) Term() uint64 { return s.term }

// Clock is the latest time in any accepted entry, in Unix milliseconds. A [ClockBack] lowers it.
func (s *State) Clock() int64 { return s.clock }

// AppliedIndex is the index of the last applied entry, accepted or refused.
func (s *State) AppliedIndex() uint64 { return s.applied }

// Position returns a partition's next offset, or false if the partition has no base yet.
func (s *State) Position(topic string, partition int32) (record.Position, bool) {
	p := s.partition(topic, partition)
	if p == nil {
		return record.Position{}, false
	}
	return record.Position{TopicID: p.topic.id, Next: p.next}, true
}

// Positions lists all positions, by topic and partition.
func (s *State) Positions() []PartitionPosition {
	count := 0
	for _, t := range s.topics {
		count += len(t.partitions)
	}
	out := slices.Grow([]PartitionPosition(nil), count)
	for _, name := range s.Topics() {
		t, first := s.topics[name], len(out)
		for n, p := range t.partitions {
			out = append(out, PartitionPosition{name, n, record.Position{TopicID: t.id, Next: p.next}})
		}
		slices.SortFunc(out[first:], func(a, b PartitionPosition) int { return cmp.Compare(a.Partition, b.Partition) })
	}
	return out
}

// TopicID returns the id of the topic's incarnation in the log.
func (s *State) TopicID(topic string) (record.TopicID, bool) {
	if t := s.topics[topic]; t != nil {
		return t.id, true
	}
	return record.TopicID{}, false
}

// Topics lists the topics that have positions, sorted.
func (s *State) Topics() []string { return slices.Sorted(maps.Keys(s.topics)) }

// Open describes the open batch: the blocks accepted since the last cut, and the waiting letters.
func (s *State) Open() record.OpenBatch {
	letters, bytes := s.waitingLetters()
	return record.OpenBatch{
		Seq: s.lastSeq + 1, Records: s.open.records + letters, Bytes: s.open.bytes + bytes, LastCutAt: s.lastCutAt,
		Full: letters > batchLetters || bytes > batchLetterBytes,
	}
}

// OpenBatchHas reports whether the blocks of the open batch have records of a topic that want accepts.
func (s *State) OpenBatchHas(want func(topic string) bool) bool {
	return slices.ContainsFunc(s.open.touched, func(p *partition) bool { return want(p.topic.name) })
}

// LastSeq is the last batch number that was used or given up. It is 0 at first.
func (s *State) LastSeq() uint64 { return s.lastSeq }

// FirstSeq is the oldest kept batch, or LastSeq()+1 if none is kept.
func (s *State) FirstSeq() uint64 { return s.Released() + 1 }

// Kept counts the kept batches up to seq.
func (s *State) Kept(seq uint64) uint64 { return uint64(s.batchIndex(seq + 1)) }

// Needed is the floor as it would be if the batches up to seq were released. It includes parked
// records without a copy, whichever batch they lie in.
func (s *State) Needed(seq uint64) uint64 {
	needed := s.floorFrom(seq)
	for i := range s.parked.refs {
		needed = min(needed, s.parked.refs[i].Indexes[0])
	}
	return needed
}

// Undelivered is the first index that a sink may still have to read. It is the floor as it would
// be if all delivered batches were released.
func (s *State) Undelivered() uint64 {
	all := s.lastSeq
	for _, k := range s.sinks {
		all = min(all, k.needs()-1)
	}
	return s.floorFrom(max(all, s.Released()))
}

// Batch describes a batch that was cut and not released.
func (s *State) Batch(seq uint64) (record.BatchInfo, bool) {
	b := s.batch(seq)
	if b == nil {
		return record.BatchInfo{}, false
	}
	return s.info(b), true
}

func (s *State) info(b *batch) record.BatchInfo {
	return record.BatchInfo{
		ID:    record.BatchID{Lane: s.form.Lane, Seq: b.seq},
		CutAt: b.cutAt, Records: b.records, Bytes: b.bytes,
		FirstIndex: b.first, LastIndex: b.last, Ranges: b.ranges, Letters: b.letterCounts(),
	}
}

// Batches describes up to limit kept batches from number from on, oldest first.
func (s *State) Batches(from uint64, limit int) []record.BatchInfo {
	return s.describe(s.batchIndex(from), limit)
}

// BatchesBefore describes up to limit of the newest kept batches below before, oldest first.
func (s *State) BatchesBefore(before uint64, limit int) []record.BatchInfo {
	end := s.batchIndex(before)
	return s.describe(max(0, end-limit), min(end, limit))
}

func (s *State) describe(from, n int) []record.BatchInfo {
	var out []record.BatchInfo
	for i := from; i < len(s.batches) && len(out) < n; i++ {
		out = append(out, s.info(&s.batches[i]))
	}
	return out
}

// Layout returns the entries that make up a kept batch.
func (s *State) Layout(seq uint64) (Layout, bool) {
	b := s.batch(seq)
	if b == nil {
		return Layout{}, false
	}
	return b.layout(), true
}

func (b *batch) layout() Layout {
	return Layout{FirstIndex: b.first, LastIndex: b.last, Skip: b.skip, Early: b.early, Parcels: b.parcels}
}

// Growing returns the entries that the open batch has so far, starting at the index from. It
// returns false if seq is not the open batch. The layout is for [Layout.WholeBlocks]: a whole
// block stays in the batch once it is accepted.
func (s *State) Growing(seq, from uint64) (Layout, bool) {
	if seq != s.lastSeq+1 {
		return Layout{}, false
	}
	start := s.openStart()
	if start == 0 { // the batch is still empty
		return Layout{FirstIndex: s.applied + 1, LastIndex: s.applied}, true
	}
	from = max(from, start)
	at, _ := slices.BinarySearch(s.open.skip, from)
	return Layout{FirstIndex: from, LastIndex: s.applied, Skip: exactCopy(s.open.skip[at:])}, true
}

// Sinks lists the sinks, by name.
func (s *State) Sinks() []record.SinkState {
	out := make([]record.SinkState, 0, len(s.sinks))
	for _, k := range s.sinks {
		out = append(out, s.sinkView(k))
	}
	return out
}

// SinkCount returns the number of sinks.
func (s *State) SinkCount() int { return len(s.sinks) }

// Sink returns the state of one sink.
func (s *State) Sink(name string) (record.SinkState, bool) {
	if i, found := s.sinkAt(name); found {
		return s.sinkView(s.sinks[i]), true
	}
	return record.SinkState{}, false
}

func (s *State) sinkView(k *sink) record.SinkState {
	return record.SinkState{
		Name: k.name, Cursor: k.cursor, Behind: uint64(len(s.batches) - s.batchIndex(k.needs())), Paused: k.paused, Destination: k.destination,
		Parked: k.parked, Dropped: k.dropped, Generation: k.generation, Delivered: k.delivered,
		Sent: k.sent, Redriven: k.redriven,
		Detached: k.detached, Joined: k.joined, Backfill: k.progress,
	}
}

// Dones lists the deliveries of a kept batch, by sink.
func (s *State) Dones(seq uint64) []record.Done {
	b := s.batch(seq)
	if b == nil {
		return nil
	}
	out := make([]record.Done, 0, len(b.dones))
	for _, d := range b.dones {
		out = append(out, d.view(seq))
	}
	return out
}

// DoneOf returns the delivery of a kept batch to one sink, or false if there is none.
func (s *State) DoneOf(sink string, seq uint64) (record.Done, bool) {
	if b := s.batch(seq); b != nil {
		if i, found := b.doneAt(sink); found {
			return b.dones[i].view(seq), true
		}
	}
	return record.Done{}, false
}

func (d done) view(seq uint64) record.Done {
	return record.Done{Sink: d.sink, Seq: seq, Attempts: d.attempts, StartedAt: d.startedAt, DoneAt: d.doneAt}
}

// Excluded lists the records that a sink has refused in batch seq, in order. It returns nil for a
// batch before the sink's cursor. A later batch has refusals only in a run, or after a SinkBack.
func (s *State) Excluded(sink string, seq uint64) []record.RecordID {
	i, found := s.sinkAt(sink)
	if !found || seq < s.sinks[i].cursor {
		return nil
	}
	if seq == s.sinks[i].cursor {
		return s.sinks[i].excluded.list()
	}
	if at, found := s.left.find(seq, sink); found {
		return s.left.batches[at].list()
	}
	return nil
}

// Gaps lists the newest gaps, oldest first. At most maxHistory are kept.
func (s *State) Gaps() []record.Gap { return slices.Clone(s.gaps) }

// GapsForgotten counts the gaps that were too many to keep.
func (s *State) GapsForgotten() uint64 { return s.gapsForgotten }

// TopicChanges lists the newest topic changes, oldest first. At most maxHistory are kept.
func (s *State) TopicChanges() []TopicReplaced { return slices.Clone(s.changes) }

// Dropped lists the newest dropped records, oldest first. At most maxDropped are kept.
func (s *State) Dropped() []DroppedRecord { return slices.Clone(s.dropped) }

// SpareValues returns how many more administrative values the state can store.
func (s *State) SpareValues() int { return maxValues - len(s.values) }

// Value returns an administrative value.
func (s *State) Value(key string) (string, bool) {
	v, ok := s.values[key]
	return v, ok
}

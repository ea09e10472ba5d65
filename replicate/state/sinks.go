package state

import (
	"cmp"
	"math"
	"slices"

	"forebay/internal/record"
)

// maxDropped bounds the list of dropped records. The newest are kept.
const maxDropped = 100

// DroppedRecord is a record that a sink refused and that was dropped.
type DroppedRecord struct {
	Sink   string
	Batch  record.BatchID
	Record record.RecordID
	Reason string
	At     int64
}

type sink struct {
	name, destination string
	cursor            uint64
	paused            bool
	parked, dropped   int64
	sent, redriven    int64
	// generation and delivered are as in record.SinkState.
	generation, delivered uint64
	// excluded holds the refused records of the batch at the cursor.
	excluded exclusions
	// runs lists the runs of which a batch is kept, in order.
	runs []seqRange
	backfill
}

func (s *State) sinkAt(name string) (int, bool) {
	return slices.BinarySearchFunc(s.sinks, name, func(k *sink, name string) int { return cmp.Compare(k.name, name) })
}

// sink returns a sink, or a refusal if there is no such sink.
func (s *State) sink(name string) (*sink, error) {
	if i, found := s.sinkAt(name); found {
		return s.sinks[i], nil
	}
	return nil, refused("sink %q does not exist", name)
}

func (s *State) applySinkAdd(e SinkAdd) error {
	if err := checkTime(e.At); err != nil {
		return err
	}
	if e.Name == "" {
		return refused("the sink name is empty")
	}
	i, found := s.sinkAt(e.Name)
	if found {
		return refused("sink %q already exists", e.Name)
	}
	cursor := s.Released() + 1
	if e.Newest {
		cursor = s.lastSeq + 1
	}
	s.sinks = slices.Insert(s.sinks, i, &sink{name: e.Name, destination: e.Destination, cursor: cursor})
	s.advanceClock(e.At)
	return nil
}

func (s *State) applySinkRemove(e SinkRemove) error {
	if err := checkTime(e.At); err != nil {
		return err
	}
	k, err := s.sink(e.Name)
	if err != nil {
		return err
	}
	if k.cursor != e.GivesUpFrom {
		return refused("the next batch for sink %q is %d, not %d", e.Name, k.cursor, e.GivesUpFrom)
	}
	i, _ := s.sinkAt(e.Name)
	s.sinks = slices.Delete(s.sinks, i, i+1)
	s.forgetDeliveries(e.Name)
	s.advanceClock(e.At)
	return nil
}

// forgetDeliveries removes what ties a sink to the kept batches: done entries, refusals and letters.
func (s *State) forgetDeliveries(sink string) {
	for i := range s.batches {
		b := &s.batches[i]
		if at, found := b.doneAt(sink); found {
			b.dones = slices.Delete(b.dones, at, at+1)
		}
	}
	s.left.remove(sink)
	s.readdress(sink, "")
}

func (s *State) applySinkPause(e SinkPause) error {
	if err := checkTime(e.At); err != nil {
		return err
	}
	k, err := s.sink(e.Name)
	if err != nil {
		return err
	}
	k.paused = e.Paused
	s.advanceClock(e.At)
	return nil
}

// atCursor returns a sink if the term is current, and seq is a cut batch of its next delivery.
// Otherwise it returns a refusal.
func (s *State) atCursor(name string, term, seq uint64) (*sink, error) {
	k, err := s.delivering(name, term, seq)
	if err == nil && k.detached {
		return nil, errDetached(k)
	}
	return k, err
}

// delivering is atCursor, but seq may also be the chunk of a detached sink.
func (s *State) delivering(name string, term, seq uint64) (*sink, error) {
	if err := s.checkTerm(term); err != nil {
		return nil, err
	}
	k, err := s.sink(name)
	if err != nil {
		return nil, err
	}
	if !k.underWay(seq) {
		return nil, refused("the next batch for sink %q is %d, not %d", name, k.cursor, seq)
	}
	if seq > s.lastSeq {
		return nil, refused("batch %d has not been cut", seq)
	}
	return k, nil
}

func (b *batch) doneAt(sink string) (int, bool) {
	return slices.BinarySearchFunc(b.dones, sink, func(d done, sink string) int { return cmp.Compare(d.sink, sink) })
}

func (s *State) applyDone(e Done) error {
	if err := checkTime(e.DoneAt); err != nil {
		return err
	}
	k, err := s.delivering(e.Sink, e.Term, e.Seq)
	if err != nil {
		return err
	}
	if k.detached {
		k.finishChunk()
		s.advanceClock(e.DoneAt)
		return nil
	}
	if last := k.runOf(k.cursor).last; e.Seq != last {
		return refused("sink %q receives batches %d to %d as one run", e.Sink, k.cursor, last)
	}
	for seq := k.cursor; seq <= e.Seq; seq++ {
		b := s.batch(seq)
		i, _ := b.doneAt(e.Sink)
		b.dones = slices.Insert(b.dones, i, done{sink: k.name, attempts: e.Attempts, startedAt: e.StartedAt, doneAt: e.DoneAt})
	}
	first, refused := k.cursor, k.excluded
	k.cursor = s.After(e.Seq)
	k.excluded = s.left.take(k.cursor, k.name)
	if e.Keeps || k.delivered > 0 { // otherwise the state must equal that of a 0.2 node
		k.delivered = e.Seq
	}
	if e.Keeps {
		s.left.put(first, k.name, refused)
		s.left.prune(s.isUnderWay)
	}
	s.advanceClock(e.DoneAt)
	return nil
}

// DonesTo returns the entries that move a sink's cursor past the cut batches up to last. A
// recovery uses them when the sink has batches whose dones were lost. A detached sink gets none,
// because numbers do not tell its offsets.
func (s *State) DonesTo(name string, last uint64, at int64) []Done {
	k, err := s.sink(name)
	if err != nil || k.detached {
		return nil
	}
	var dones []Done
	for seq := k.cursor; seq <= min(last, s.lastSeq); seq = s.After(seq) {
		if seq = k.runOf(seq).last; seq > last {
			break // a sink has a run whole or not at all
		}
		done := record.Done{Sink: name, Seq: seq, Attempts: 1, StartedAt: at, DoneAt: at}
		dones = append(dones, Done{Term: s.term, Done: done})
	}
	return dones
}

func (s *State) applyRefuse(e Refuse) error {
	if err := checkTime(e.At); err != nil {
		return err
	}
	k, err := s.delivering(e.Sink, e.Term, e.Seq)
	if err != nil {
		return err
	}
	if k.detached && !e.Drop {
		return errDetached(k)
	}
	b := s.batch(e.Seq)
	for i := range e.Refusals {
		r := &e.Refusals[i]
		if r.Bytes < 0 || r.Bytes > maxBlockBytes || r.Offset < 0 || r.Offset == math.MaxInt64 {
			return refused("invalid record at offset %d with %d bytes", r.Offset, r.Bytes)
		}
		if !e.Drop && !b.holds(r.Indexes) {
			return refused("batch %d does not contain the record %q/%d at offset %d in entries %d", e.Seq, r.Topic, r.Partition, r.Offset, r.Indexes)
		}
	}
	excluded, giveBack := s.exclusionsOf(k, e.Seq)
	defer giveBack()
	id := record.BatchID{Lane: s.form.Lane, Seq: e.Seq}
	for i := range e.Refusals {
		r := &e.Refusals[i]
		if t := s.topics[r.Topic]; t != nil {
			r.Topic = t.name // share memory
		}
		if !excluded.add(r.RecordID) {
			continue
		}
		if e.Drop {
			k.dropped++
			s.dropped = append(s.dropped, DroppedRecord{Sink: k.name, Batch: id, Record: r.RecordID, Reason: clip(r.Reason), At: e.At})
			continue
		}
		k.parked++
		s.parked.add(ParkedRef{Indexes: exactCopy(r.Indexes), Parked: record.Parked{
			Sink: k.name, Batch: id, Record: r.RecordID, Reason: clip(r.Reason), Bytes: r.Bytes, At: e.At,
		}})
	}
	if over := len(s.dropped) - maxDropped; over > 0 {
		s.dropped = slices.Delete(s.dropped, 0, over)
	}
	s.advanceClock(e.At)
	return nil
}

// holds reports whether the indexes ascend and are all entries of the batch. The last of them must
// not be an early part.
func (b *batch) holds(indexes []uint64) bool {
	for n, i := range indexes {
		if n > 0 && i <= indexes[n-1] {
			return false
		}
		if i < b.first {
			if _, early := slices.BinarySearch(b.early, i); !early {
				return false
			}
			continue
		}
		if _, skipped := slices.BinarySearch(b.skip, i); skipped || i > b.last {
			return false
		}
	}
	return len(indexes) > 0 && indexes[len(indexes)-1] >= b.first
}

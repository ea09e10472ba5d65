package state

import (
	"cmp"
	"slices"

	"forebay/internal/record"
)

// maxRanges bounds the offset ranges of all batches together. Beyond it, the oldest batches lose
// their ranges, a whole batch at a time.
const maxRanges = 65536

// batch is a batch that was cut. Only its dones and the names of its letters' recipients change.
// Its ranges may be forgotten.
type batch struct {
	seq            uint64
	cutAt          int64
	records, bytes int64
	first, last    uint64
	skip, early    []uint64
	ranges         []record.Range
	dones          []done // by sink
	parcels        []Parcel
	// counts are forgotten with the ranges. Snapshots leave them out.
	counts []record.TopicCount
	// firstNeeded is the first index that holds records of this batch or a later one. The parts of
	// a large block, and the records of letters, may lie far before their batch.
	firstNeeded uint64
}

// done is a record.Done without the number of its batch.
type done struct {
	sink              string
	attempts          uint32
	startedAt, doneAt int64
}

func (s *State) applyCut(e Cut) error { return s.cut(e, false) }

func (s *State) applyForcedCut(e ForcedCut) error { return s.cut(Cut(e), true) }

func (s *State) cut(e Cut, mayBeEmpty bool) error {
	if err := s.checkTerm(e.Term); err != nil {
		return err
	}
	if err := checkTime(e.At); err != nil {
		return err
	}
	if e.Seq != s.lastSeq+1 {
		return refused("the next batch is %d, not %d", s.lastSeq+1, e.Seq)
	}
	if s.open.records == 0 && len(s.waiting) == 0 && !mayBeEmpty {
		return record.ErrNothingToCut
	}
	parcels := s.takeParcels() // before endOpen clears the runs
	b := s.endOpen(e.At)
	b.parcels = parcels
	s.push(b)
	s.open = openBatch{after: s.applied, touched: s.open.touched[:0]}
	s.lastSeq++
	s.lastCutAt = s.batches[len(s.batches)-1].cutAt
	s.advanceClock(e.At)
	s.stripRanges()
	return nil
}

// push appends a batch that was cut.
func (s *State) push(b batch) {
	b.firstNeeded, _ = b.layout().Bounds()
	for i := len(s.batches) - 1; i >= 0 && s.batches[i].firstNeeded > b.firstNeeded; i-- {
		s.batches[i].firstNeeded = b.firstNeeded
	}
	s.batches = append(s.batches, b)
}

// endOpen returns the open batch as a cut batch, and clears the runs of its partitions.
func (s *State) endOpen(at int64) batch {
	o := &s.open
	if o.records == 0 { // it has at most letters, and its one entry is the cut
		return batch{seq: s.lastSeq + 1, cutAt: max(at, s.lastCutAt+1), first: s.applied, last: s.applied}
	}
	for _, b := range s.large {
		for _, i := range b.indexes {
			if i > o.after {
				o.skip = insert(o.skip, i)
			}
		}
	}
	from, _ := slices.BinarySearch(o.skip, o.first)
	to, _ := slices.BinarySearch(o.skip, o.last)
	slices.Sort(o.early)
	slices.SortFunc(o.touched, byTopicPartition)
	return batch{
		seq:     s.lastSeq + 1,
		cutAt:   max(at, s.lastCutAt+1),
		records: o.records, bytes: o.bytes,
		first: o.first, last: o.last,
		skip: exactCopy(o.skip[from:to]), early: exactCopy(o.early),
		ranges: o.ranges(), counts: o.takeCounts(),
	}
}

// exactCopy copies a list without spare capacity. It returns nil for an empty list.
func exactCopy[T any](list []T) []T {
	if len(list) == 0 {
		return nil
	}
	return append(make([]T, 0, len(list)), list...)
}

// ranges returns the runs of all partitions, which must be sorted, and clears them.
func (o *openBatch) ranges() []record.Range {
	n := 0
	for _, p := range o.touched {
		n += len(p.runs)
	}
	out := make([]record.Range, 0, n)
	for _, p := range o.touched {
		for _, r := range p.runs {
			out = append(out, record.Range{Topic: p.topic.name, Partition: p.number, First: r.first, Last: r.last})
		}
		p.runs, p.split = p.runs[:0], false
	}
	return out
}

func byTopicPartition(a, b *partition) int {
	return cmp.Or(cmp.Compare(a.topic.name, b.topic.name), cmp.Compare(a.number, b.number))
}

// stripRanges forgets the ranges of the oldest batches while there are too many.
func (s *State) stripRanges() {
	s.ranges += len(s.batches[len(s.batches)-1].ranges)
	for s.ranges > maxRanges {
		b := &s.batches[s.stripped]
		s.ranges -= len(b.ranges)
		b.ranges, b.counts = nil, nil
		s.stripped++
	}
}

// applyVoid appends empty batches. Each consists of the Void entry itself. So a reader finds an
// entry without records, and the floor is the same as without these batches.
func (s *State) applyVoid(e Void) error {
	if err := s.checkTerm(e.Term); err != nil {
		return err
	}
	if err := checkTime(e.At); err != nil {
		return err
	}
	if e.Seq <= s.lastSeq {
		return errUsed(s.lastSeq)
	}
	if e.Seq-s.lastSeq > maxVoid {
		return refused("cannot void %d batches at once; the limit is %d", e.Seq-s.lastSeq, maxVoid)
	}
	for s.lastSeq < e.Seq {
		s.lastCutAt = max(e.At, s.lastCutAt+1)
		s.push(batch{seq: s.lastSeq + 1, cutAt: s.lastCutAt, first: s.applied, last: s.applied})
		s.lastSeq++
	}
	s.advanceClock(e.At)
	return nil
}

func (s *State) applyRelease(e Release) error {
	if err := s.checkTerm(e.Term); err != nil {
		return err
	}
	if err := checkTime(e.At); err != nil {
		return err
	}
	released := s.Released()
	if e.Seq <= released {
		return refused("batch %d has already been released", released)
	}
	if e.Seq > s.lastSeq {
		return refused("batch %d has not been cut", e.Seq)
	}
	upTo, why := e.Seq, error(nil)
	for _, k := range s.sinks {
		if needs := k.needs(); needs <= upTo {
			upTo, why = needs-1, refused("sink %q still needs batch %d", k.name, needs)
		}
	}
	if seq, ok := s.parked.oldestBatch(); ok && seq <= upTo {
		upTo, why = seq-1, refused("batch %d contains parked records that have not been copied", seq)
	}
	if upTo <= released {
		return why
	}
	s.drop(s.batchIndex(upTo + 1))
	s.advanceClock(e.At)
	return nil
}

// drop forgets the n oldest batches.
func (s *State) drop(n int) {
	for i := range s.batches[:n] {
		s.ranges -= len(s.batches[i].ranges)
	}
	clear(s.batches[:n])
	s.batches = s.batches[n:]
	s.stripped = max(0, s.stripped-n)
	s.left.release(s.Released())
	s.releaseRuns()
}

// Floor is the first index that anything still needs: a kept batch, the open batch, an unfinished
// large block, a waiting letter, or a copy of a parked record. It is AppliedIndex()+1 when nothing
// is needed. It never falls.
func (s *State) Floor() uint64 { return s.floorFrom(s.Released()) }

// floorFrom is the floor as if batches up to seq had been released.
func (s *State) floorFrom(seq uint64) uint64 {
	floor := s.NeededAfter(seq)
	if s.open.first != 0 {
		floor = min(floor, s.open.first)
	}
	if len(s.open.early) > 0 {
		floor = min(floor, slices.Min(s.open.early))
	}
	for _, b := range s.large {
		floor = min(floor, b.indexes[0])
	}
	return s.parked.floor(floor)
}

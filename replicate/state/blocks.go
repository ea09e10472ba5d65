package state

import (
	"math"
	"slices"

	"forebay/internal/record"
)

// openBatch holds the blocks accepted since the last cut, which is the entry at after. first is
// the lowest later index with accepted records. last is the index that completed the newest block.
// Both are 0 while the batch is empty.
type openBatch struct {
	records, bytes     int64
	after, first, last uint64
	// skip lists the refused and abandoned indexes from openStart on, ascending. early lists the
	// parts before the last cut whose block was accepted in this batch.
	skip, early []uint64
	touched     []*partition // the partitions that have runs
}

// largeBlock is a block of which some parts, but not all, have been applied.
type largeBlock struct {
	spans      []record.Span
	parts      int
	indexes    []uint64 // of the parts applied so far
	partitions []*partition
	stamp      uint64 // see stampOf
}

// A summary above these bounds is broken. Refusing it keeps the sums from overflowing.
const maxBlockRecords, maxBlockBytes = 1 << 32, 1 << 44

func (s *State) applyBlock(index uint64, sum *record.Summary) error {
	err := s.takeBlock(index, sum)
	if err != nil {
		s.skip(index)
	}
	return err
}

func (s *State) takeBlock(index uint64, sum *record.Summary) error {
	if !s.formed {
		return errNotFormed()
	}
	if err := s.receipts.check(sum.Posted); err != nil {
		return err
	}
	if sum.Parts != 0 && sum.Part > 0 {
		return s.takeLaterPart(index, sum)
	}
	partitions, err := s.checkSpans(index, sum.Spans)
	if err != nil {
		return err
	}
	if sum.Parts == 0 {
		s.accept(sum, partitions)
		s.open.extend(index, index)
		s.receipts.take(sum.Posted)
		return nil
	}
	for _, p := range partitions {
		if p.unfinished != nil {
			s.abandon(p.unfinished)
		}
	}
	b := &largeBlock{
		spans: slices.Clone(sum.Spans), parts: sum.Parts, stamp: stampOf(sum),
		indexes: append(make([]uint64, 0, min(sum.Parts, 64)), index), partitions: slices.Clone(partitions),
	}
	for _, p := range partitions {
		p.unfinished = b
	}
	s.large = append(s.large, b)
	s.acceptIfComplete(b, sum)
	return nil
}

func (s *State) takeLaterPart(index uint64, sum *record.Summary) error {
	if len(sum.Spans) == 0 {
		return refused("a block part has no spans")
	}
	first := &sum.Spans[0]
	p := s.partition(first.Topic, first.Partition)
	if p == nil || p.unfinished == nil {
		return refused("part %d of %d for %q/%d has no preceding part", sum.Part, sum.Parts, first.Topic, first.Partition)
	}
	b := p.unfinished
	if b.parts != sum.Parts || b.stamp != stampOf(sum) || !slices.Equal(b.spans, sum.Spans) {
		return refused("part %d of %d for %q/%d belongs to a different block than the preceding parts", sum.Part, sum.Parts, first.Topic, first.Partition)
	}
	if sum.Part != len(b.indexes) {
		return refused("received part %d of %d for %q/%d, but expected part %d", sum.Part, sum.Parts, first.Topic, first.Partition, len(b.indexes))
	}
	b.indexes = append(b.indexes, index)
	s.acceptIfComplete(b, sum)
	return nil
}

// acceptIfComplete accepts a large block if all its parts have been applied. sum is the summary
// of the newest part.
func (s *State) acceptIfComplete(b *largeBlock, sum *record.Summary) {
	if len(b.indexes) < b.parts {
		return
	}
	s.removeUnfinished(b)
	s.accept(sum, b.partitions)
	s.receipts.take(sum.Posted)
	last := b.indexes[len(b.indexes)-1]
	for _, i := range b.indexes {
		if i > s.open.after {
			s.open.extend(i, last)
		} else {
			s.open.early = append(s.open.early, i)
		}
	}
}

// checkSpans returns the partitions of a block. It refuses the block unless every span continues
// from its partition's position. The slice is valid until the next call.
func (s *State) checkSpans(index uint64, spans []record.Span) ([]*partition, error) {
	if len(spans) == 0 {
		return nil, refused("the block has no spans")
	}
	s.scratch = s.scratch[:0]
	for i := range spans {
		sp := &spans[i]
		p, err := s.partitionAt(sp.Topic, sp.Partition, sp.TopicID, sp.Base)
		if err != nil {
			return nil, err
		}
		if sp.First < sp.Base || sp.Last < sp.First || sp.Last == math.MaxInt64 ||
			sp.Records < 1 || sp.Records-1 > sp.Last-sp.First || sp.Records > maxBlockRecords ||
			sp.Bytes < 0 || sp.Bytes > maxBlockBytes {
			return nil, refused("invalid span for %q/%d: %d records (%d bytes) at offsets %d to %d with base offset %d",
				sp.Topic, sp.Partition, sp.Records, sp.Bytes, sp.First, sp.Last, sp.Base)
		}
		if p.seen == index {
			return nil, refused("%q/%d appears twice in the block", sp.Topic, sp.Partition)
		}
		p.seen = index
		s.scratch = append(s.scratch, p)
	}
	return s.scratch, nil
}

// accept takes the records of a block into the open batch.
func (s *State) accept(sum *record.Summary, partitions []*partition) {
	o := &s.open
	for i, p := range partitions {
		sp := &sum.Spans[i]
		if p.unfinished != nil {
			s.abandon(p.unfinished)
		}
		p.next, p.last = sp.Last+1, record.Fingerprint{}
		if sum.Hashes != nil {
			p.last = record.Fingerprint{Offset: sp.Last, Hash: sum.Hashes[i]}
		}
		p.openRecords += sp.Records
		o.records += sp.Records
		o.bytes += sp.Bytes
		if len(p.runs) == 0 {
			o.touched = append(o.touched, p)
		}
		if n := len(p.runs); n > 0 && !p.split {
			p.runs[n-1].last = sp.Last
			continue
		}
		p.runs, p.split = append(p.runs, offsetRange{sp.First, sp.Last}), false
	}
}

// extend widens the batch's bounds to include these indexes.
func (o *openBatch) extend(first, last uint64) {
	if o.first == 0 || first < o.first {
		o.first = first
	}
	o.last = max(o.last, last)
}

// removeUnfinished takes a large block off the list of unfinished ones.
func (s *State) removeUnfinished(b *largeBlock) {
	for _, p := range b.partitions {
		p.unfinished = nil
	}
	if i := slices.Index(s.large, b); i >= 0 {
		s.large = slices.Delete(s.large, i, i+1)
	}
}

// abandon gives up an unfinished large block. Readers will skip its parts.
func (s *State) abandon(b *largeBlock) {
	s.removeUnfinished(b)
	for _, i := range b.indexes {
		if i > s.open.after {
			s.skip(i)
		}
	}
	s.pruneSkip()
}

// openStart is the lowest index at which the open batch can begin, or 0 if it has no blocks or
// parts yet. Refused entries below it need no skipping.
func (s *State) openStart() uint64 {
	start := s.open.first
	for _, b := range s.large {
		for _, i := range b.indexes {
			if i > s.open.after {
				if start == 0 || i < start {
					start = i
				}
				break
			}
		}
	}
	return start
}

// skip makes the readers of the open batch leave out an index.
func (s *State) skip(index uint64) {
	if start := s.openStart(); start != 0 && index > start {
		s.open.skip = insert(s.open.skip, index)
	}
}

func (s *State) pruneSkip() {
	start, skip := s.openStart(), s.open.skip
	n := len(skip)
	if start != 0 {
		n, _ = slices.BinarySearch(skip, start)
	}
	s.open.skip = slices.Delete(skip, 0, n)
}

// insert adds an index to an ascending list. It nearly always belongs at the end.
func insert(list []uint64, index uint64) []uint64 {
	if n := len(list); n == 0 || list[n-1] < index {
		return append(list, index)
	}
	at, found := slices.BinarySearch(list, index)
	if found {
		return list
	}
	return slices.Insert(list, at, index)
}

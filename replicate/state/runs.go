package state

import (
	"cmp"
	"slices"
)

// runAt returns the position of the sink's first run that ends at seq or later.
func (k *sink) runAt(seq uint64) int {
	i, _ := slices.BinarySearchFunc(k.runs, seq, func(r seqRange, seq uint64) int { return cmp.Compare(r.last, seq) })
	return i
}

// runOf returns the run that holds a batch, or else the batch alone.
func (k *sink) runOf(seq uint64) seqRange {
	if i := k.runAt(seq); i < len(k.runs) && k.runs[i].first <= seq {
		return k.runs[i]
	}
	return seqRange{seq, seq}
}

// underWay tells whether a batch is part of the sink's next delivery.
func (k *sink) underWay(seq uint64) bool { return k.cursor <= seq && seq <= k.runOf(k.cursor).last }

// RunOf returns the bounds of the run in which a sink gets a batch. Both are seq for a batch that
// is in no run. first may have been released.
func (s *State) RunOf(sink string, seq uint64) (first, last uint64) {
	i, found := s.sinkAt(sink)
	if !found {
		return seq, seq
	}
	r := s.sinks[i].runOf(seq)
	return r.first, r.last
}

func (s *State) applyRun(e Run) error {
	k, err := s.atCursor(e.Sink, e.Term, e.First)
	if err != nil {
		return err
	}
	i := k.runAt(e.First)
	if i < len(k.runs) && k.runs[i].first <= e.Last {
		return refused("sink %q already receives batches %d to %d as one run", e.Sink, k.runs[i].first, k.runs[i].last)
	}
	if e.Last <= e.First || !s.keepsAll(e.First, e.Last) {
		return refused("batches %d to %d are not a range of two or more consecutive batches", e.First, e.Last)
	}
	k.runs = slices.Insert(k.runs, i, seqRange{e.First, e.Last})
	return nil
}

// keepsAll tells whether each number from first to last is a kept batch.
func (s *State) keepsAll(first, last uint64) bool {
	return s.batch(last) != nil && uint64(s.batchIndex(last)-s.batchIndex(first)) == last-first
}

// exclusionsOf lends out a sink's exclusions for a batch. The caller must call giveBack.
func (s *State) exclusionsOf(k *sink, seq uint64) (x *exclusions, giveBack func()) {
	if seq == k.cursor {
		return &k.excluded, func() {}
	}
	x = new(s.left.take(seq, k.name))
	return x, func() { s.left.put(seq, k.name, *x) }
}

// isUnderWay tells whether the exclusions are those of a run that is being delivered.
func (s *State) isUnderWay(b *leftBatch) bool {
	i, found := s.sinkAt(b.sink)
	return found && s.sinks[i].underWay(b.seq)
}

// releaseRuns forgets the runs of which no batch is kept.
func (s *State) releaseRuns() {
	for _, k := range s.sinks {
		k.runs = slices.Delete(k.runs, 0, k.runAt(s.FirstSeq()))
	}
}

func (s *State) hasRuns() bool {
	return slices.ContainsFunc(s.sinks, func(k *sink) bool { return len(k.runs) > 0 })
}

// codeRuns codes the fields that version 7 of a snapshot adds.
func (s *State) codeRuns(c *coder) {
	for _, k := range s.sinks {
		if c.err == nil { // otherwise the sinks may be half read
			list(c, &k.runs, codeSeqRange)
		}
	}
}

func (s *State) checkRuns(k *sink, require func(bool, string)) {
	before := uint64(0)
	for _, r := range k.runs {
		require(before < r.first && r.first < r.last && s.keepsAll(max(r.first, s.FirstSeq()), r.last), "runs of a sink")
		before = r.last
	}
}

package state

import (
	"cmp"
	"slices"
)

// seqRange is a run of batch numbers that were given up, both ends included.
type seqRange struct{ first, last uint64 }

// batchIndex returns the position in s.batches of the first batch whose number is at least seq.
func (s *State) batchIndex(seq uint64) int {
	i, _ := slices.BinarySearchFunc(s.batches, seq, func(b batch, seq uint64) int { return cmp.Compare(b.seq, seq) })
	return i
}

// batch returns a kept batch, or nil.
func (s *State) batch(seq uint64) *batch {
	if i := s.batchIndex(seq); i < len(s.batches) && s.batches[i].seq == seq {
		return &s.batches[i]
	}
	return nil
}

// After is the number of the first kept batch after seq, or LastSeq()+1 if there is none. Use it
// to step through batches, because numbers may have been given up.
func (s *State) After(seq uint64) uint64 {
	if i := s.batchIndex(seq + 1); i < len(s.batches) {
		return s.batches[i].seq
	}
	return s.lastSeq + 1
}

// Released is the number before the oldest kept batch, or LastSeq() if none is kept.
func (s *State) Released() uint64 {
	if len(s.batches) == 0 {
		return s.lastSeq
	}
	return s.batches[0].seq - 1
}

func errUsed(last uint64) error { return refused("batch number %d is already used", last) }

// applySkip gives up batch numbers. The cursors of sinks that have all batches move past them.
func (s *State) applySkip(e Skip) error {
	if err := s.checkTerm(e.Term); err != nil {
		return err
	}
	if err := checkTime(e.At); err != nil {
		return err
	}
	if e.Seq <= s.lastSeq {
		return errUsed(s.lastSeq)
	}
	if e.Seq-s.lastSeq > maxSkip {
		return refused("cannot skip %d batch numbers at once; the limit is %d", e.Seq-s.lastSeq, maxSkip)
	}
	s.leapPosted()
	for _, k := range s.sinks {
		switch {
		case k.needs() != s.lastSeq+1:
		case k.detached:
			k.joined = e.Seq + 1
		default:
			k.cursor = e.Seq + 1
		}
	}
	s.lastSeq = e.Seq
	s.advanceClock(e.At)
	return nil
}

// unused lists the runs of given-up numbers after Released.
func (s *State) unused() []seqRange {
	if len(s.batches) == 0 {
		return nil
	}
	var out []seqRange
	next := s.batches[0].seq
	for i := range s.batches {
		if seq := s.batches[i].seq; seq != next {
			out = append(out, seqRange{next, seq - 1})
			next = seq
		}
		next++
	}
	if next <= s.lastSeq {
		out = append(out, seqRange{next, s.lastSeq})
	}
	return out
}

// numberBatches numbers the batches of a snapshot, from the last used number downwards. It returns
// false if there are more batches than numbers.
func (s *State) numberBatches(unused []seqRange) bool {
	seq := s.lastSeq
	for i := len(s.batches) - 1; i >= 0; i-- {
		if n := len(unused); n > 0 && unused[n-1].last == seq {
			seq = unused[n-1].first - 1
			unused = unused[:n-1]
		}
		if seq == 0 || seq > s.lastSeq {
			return false
		}
		s.batches[i].seq = seq
		seq--
	}
	return true
}

func codeSeqRange(c *coder, n *seqRange) {
	c.u64(&n.first)
	c.u64(&n.last)
}

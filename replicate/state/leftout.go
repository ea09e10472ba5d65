package state

import (
	"cmp"
	"slices"
)

// maxLeftOut bounds the runs of offsets in leftOut. Beyond it, those of the oldest batches are
// forgotten, a whole batch at a time.
const maxLeftOut = 1 << 18

// leftOut holds each sink's refused records for the batches other than the one at its cursor. A
// SinkBack needs them, so that they are not delivered again.
type leftOut struct {
	batches []leftBatch // by number and sink
	runs    int
}

type leftBatch struct {
	seq  uint64
	sink string
	exclusions
}

func (l *leftOut) find(seq uint64, sink string) (int, bool) {
	return slices.BinarySearchFunc(l.batches, seq, func(b leftBatch, seq uint64) int {
		return cmp.Or(cmp.Compare(b.seq, seq), cmp.Compare(b.sink, sink))
	})
}

// put stores a sink's exclusions for a batch. None may be stored for that batch and sink yet.
func (l *leftOut) put(seq uint64, sink string, x exclusions) {
	if x.records == 0 {
		return
	}
	i, _ := l.find(seq, sink)
	l.batches = slices.Insert(l.batches, i, leftBatch{seq, sink, x})
	l.runs += x.runs()
}

// take removes and returns a sink's exclusions for a batch.
func (l *leftOut) take(seq uint64, sink string) exclusions {
	i, found := l.find(seq, sink)
	if !found {
		return exclusions{}
	}
	x := l.batches[i].exclusions
	l.delete(i, i+1)
	return x
}

// prune forgets the exclusions of the oldest batches while there are too many.
// It spares those that are needed.
func (l *leftOut) prune(needed func(*leftBatch) bool) {
	kept, n := 0, 0
	for ; l.runs > maxLeftOut && n < len(l.batches); n++ {
		if b := &l.batches[n]; needed(b) {
			l.batches[kept] = *b
			kept++
		} else {
			l.runs -= b.runs()
		}
	}
	l.batches = slices.Delete(l.batches, kept, n)
}

// release forgets the exclusions of the batches up to seq.
func (l *leftOut) release(seq uint64) {
	n, _ := l.find(seq+1, "")
	l.delete(0, n)
}

// remove forgets the exclusions of a sink.
func (l *leftOut) remove(sink string) {
	l.batches = slices.DeleteFunc(l.batches, func(b leftBatch) bool {
		if b.sink == sink {
			l.runs -= b.runs()
		}
		return b.sink == sink
	})
}

// rename moves a sink's exclusions to another sink. It skips batches for which that sink has its
// own.
func (l *leftOut) rename(from, to string) {
	for i := range l.batches {
		if b := &l.batches[i]; b.sink == from && !l.shares(i, to) {
			b.sink = to
		}
	}
	slices.SortStableFunc(l.batches, func(a, b leftBatch) int {
		return cmp.Or(cmp.Compare(a.seq, b.seq), cmp.Compare(a.sink, b.sink))
	})
}

// shares reports whether a sink has exclusions for the same batch as item i.
func (l *leftOut) shares(i int, sink string) bool {
	seq := l.batches[i].seq
	for i, _ = l.find(seq, ""); i < len(l.batches) && l.batches[i].seq == seq; i++ {
		if l.batches[i].sink == sink {
			return true
		}
	}
	return false
}

func (l *leftOut) delete(from, to int) {
	for i := range l.batches[from:to] {
		l.runs -= l.batches[from+i].runs()
	}
	l.batches = slices.Delete(l.batches, from, to)
}

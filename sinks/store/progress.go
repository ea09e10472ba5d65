package store

import (
	"slices"
	"time"
)

// progress is what an open sink knows of its lane.
type progress struct {
	// cursor is the highest cursor that we have put. It is set before any delete below it.
	cursor uint64
	// tidied is the highest cursor below which we have deleted the cursors and manifests.
	tidied uint64
	// whole is the first batch that we do not know to be whole in the store.
	whole uint64
	// completed lists the batches from cursor on that we have made whole. Copies of the struct
	// share it, so its elements never change.
	completed []uint64
	// offered is the newest batch that may have a manifest, as far as we know. tried also counts
	// the attempts that have not come so far.
	offered, tried uint64
	idle           idling
}

func (p *progress) madeWhole(seq uint64) {
	p.whole, p.completed = max(p.whole, seq+1), append(p.completed, seq)
}

func (p *progress) movedTo(next uint64) {
	p.cursor, p.whole = max(p.cursor, next), max(p.whole, next)
	p.completed = slices.DeleteFunc(slices.Clone(p.completed), func(seq uint64) bool { return seq < next })
}

func (p *progress) renewed() { p.idle.renewAt = time.Now().Add(renewEvery) }

// progress returns a copy.
func (s *Sink) progress() progress { return s.update(func(*progress) {}) }

// update changes the progress, and returns what it was.
func (s *Sink) update(change func(*progress)) (was progress) {
	s.mu.Lock()
	defer s.mu.Unlock()
	was = s.at
	change(&s.at)
	return was
}

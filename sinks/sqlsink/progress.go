package sqlsink

import "sync"

// progressTracker holds what the sink knows of its lane. It is safe for concurrent use.
type progressTracker struct {
	mu       sync.Mutex
	progress progress
}

// reset starts an opening at the cursor next.
func (t *progressTracker) reset(next, oldest uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.progress = progress{next: next, oldest: oldest, firstNew: next}
}

// advance notes the cursor, and the lowest batch that may be redelivered.
func (t *progressTracker) advance(next, oldest uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := &t.progress
	p.next = max(p.next, next)
	p.oldest = max(p.oldest, min(oldest, p.next))
}

// known returns the progress. Callers take it before they read the lane's row, because another
// batch may commit in between.
func (t *progressTracker) known() progress {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.progress
}

// saw notes that the database has a batch.
func (t *progressTracker) saw(seq uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.progress.firstNew = max(t.progress.firstNew, seq+1)
}

func (t *progressTracker) noteFailed(seq uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.progress.failed = max(t.progress.failed, seq)
}

func (t *progressTracker) noteCommitted(seq uint64) {
	t.saw(seq)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.progress.committed = max(t.progress.committed, seq)
}

package sqlsink

import (
	"sync"

	"forebay/sinks/sqlsink/internal/ledger"
)

// progressTracker holds what the sink knows about the progress of its lane. It is safe for
// concurrent use.
type progressTracker struct {
	mu       sync.Mutex
	progress ledger.Progress
}

// reset initializes the progress when the sink opens. next is the cursor.
func (t *progressTracker) reset(next, oldest uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.progress = ledger.Progress{Next: next, Oldest: oldest, FirstNew: next}
}

// advance notes the cursor, and the lowest batch that may be redelivered.
func (t *progressTracker) advance(next, oldest uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := &t.progress
	p.Next = max(p.Next, next)
	p.Oldest = max(p.Oldest, min(oldest, p.Next))
}

// known returns the current progress. Callers must call it before they read the lane's row, because
// another batch may commit in between.
func (t *progressTracker) known() ledger.Progress {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.progress
}

// noteApplied records that the database contains a batch.
func (t *progressTracker) noteApplied(seq uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.progress.FirstNew = max(t.progress.FirstNew, seq+1)
}

func (t *progressTracker) noteFailed(seq uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.progress.Failed = max(t.progress.Failed, seq)
}

func (t *progressTracker) noteCommitted(seq uint64) {
	t.noteApplied(seq)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.progress.Committed = max(t.progress.Committed, seq)
}

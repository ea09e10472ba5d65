package iceberg

import (
	"time"

	"forebay/internal/base/retry"
	"forebay/sinks/internal/kind/iceberg/mergeplan"
)

// compactor is what a lane remembers between compactions. The zero value is ready to use.
type compactor struct {
	mergeplan.Planner
	// finished is the last state of the table in which there was nothing to merge.
	finished compactionState

	// failures counts consecutive failed compactions. The next one does not start before retryAt.
	failures int
	retryAt  time.Time
	trouble  condition

	// hasNoJournal is true once the lane's journal is known not to exist.
	hasNoJournal    bool
	rereadJournalAt time.Time

	// deferredSince is when compactions were first deferred for lack of memory, or zero.
	deferredSince time.Time
	// largestRow is the size of the large row that caused a compaction to be deferred, or 0.
	largestRow int64
}

// compactionState contains everything that determines whether a lane has files to merge.
type compactionState struct {
	list                     string
	target, abandoned, quiet int64
	skipped                  int
}

func (c *compactor) succeeded() {
	c.failures = 0
	c.deferredSince = time.Time{}
	c.largestRow = 0
	if !c.SkipsFiles() {
		c.trouble.Store(nil)
	}
}

func (c *compactor) backOff(now time.Time) {
	c.failures++
	waits := retry.Schedule{Initial: time.Minute, Max: mergeplan.ForgiveAfter / 2}
	c.retryAt = now.Add(waits.Delay(c.failures))
}

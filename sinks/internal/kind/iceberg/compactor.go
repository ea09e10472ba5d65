package iceberg

import (
	"cmp"
	"time"

	"forebay/internal/base/retry"
)

const (
	// After abandonedAfter, a lane takes on the files that another has not merged.
	abandonedAfter = 5 * time.Minute
	// A partition without a new file for quietAfter counts as finished.
	quietAfter = 30 * time.Minute
	// forgiveAfter is how long a file that could not be read is left out, and how long merges stay
	// smaller after one was too slow.
	forgiveAfter = time.Hour
	// maxSkipped bounds those files.
	maxSkipped = 100
	// A merge counts as too slow once other writers have overtaken maxLosses compactions in a row.
	maxLosses = 3
)

// compactor is what a lane remembers between compactions. The zero value works.
type compactor struct {
	// seen has about one entry for each minute, oldest first. Manifests tell no file's age.
	seen []sighting
	// finished is the last state of the table in which there was nothing to do.
	finished chance

	failures, losses int
	retryAt          time.Time
	// skipped and limit count until forgiveAt. limit replaces maxMergeBytes, unless it is 0.
	skipped   map[string]bool
	limit     int64
	forgiveAt time.Time
	trouble   condition

	// hasNoJournal is true once the lane's journal is known not to exist.
	hasNoJournal    bool
	rereadJournalAt time.Time

	// deferredSince is when compactions began to be put off for lack of memory, or zero.
	deferredSince time.Time
	// largestRow is the size of the large row for which a compaction was put off, or 0.
	largestRow int64
}

// sighting says that the table had a sequence number at some time.
type sighting struct {
	at       time.Time
	sequence int64
}

// chance has all that decides whether a lane has files to merge.
type chance struct {
	list                     string
	target, abandoned, quiet int64
	skipped                  int
}

// observe lets time pass.
func (c *compactor) observe(now time.Time, sequence int64) {
	if len(c.seen) == 0 || now.Sub(c.seen[len(c.seen)-1].at) >= time.Minute {
		c.seen = append(c.seen, sighting{now, sequence})
	}
	for len(c.seen) > 1 && now.Sub(c.seen[1].at) >= quietAfter+abandonedAfter {
		c.seen = c.seen[1:]
	}
	if now.After(c.forgiveAt) {
		c.skipped, c.limit = nil, 0
	}
}

// sequenceAt returns a sequence number that the table had reached by some time, or 0.
func (c *compactor) sequenceAt(then time.Time) (sequence int64) {
	for _, s := range c.seen {
		if !s.at.After(then) {
			sequence = s.sequence
		}
	}
	return sequence
}

func (c *compactor) tiering(now time.Time, lane uint32, fileBytes int64) tiering {
	// Lanes find a partition quiet one after the other.
	turn := time.Duration(lane) * time.Minute % abandonedAfter
	return tiering{
		lane:      lane,
		target:    min(fileBytes, cmp.Or(c.limit, maxMergeBytes)),
		abandoned: c.sequenceAt(now.Add(-abandonedAfter - turn)),
		quiet:     c.sequenceAt(now.Add(-quietAfter - turn)),
		skipped:   c.skipped,
	}
}

func (c *compactor) succeeded() {
	c.failures, c.deferredSince, c.largestRow = 0, time.Time{}, 0
	if len(c.skipped) == 0 {
		c.trouble.Store(nil)
	}
}

func (c *compactor) backOff(now time.Time) {
	c.failures++
	waits := retry.Schedule{Initial: time.Minute, Max: forgiveAfter / 2}
	c.retryAt = now.Add(waits.Delay(c.failures))
}

// overtaken takes the bytes of the largest merge that a compaction had to drop, or 0.
func (c *compactor) overtaken(now time.Time, size int64) {
	if size <= cheapBytes {
		c.losses = 0
		return
	}
	c.losses++
	if c.losses >= maxLosses {
		c.halve(now, size)
	}
}

// halve takes the bytes of a merge that was too slow.
func (c *compactor) halve(now time.Time, size int64) {
	c.limit, c.losses = max(size/2, cheapBytes), 0
	c.forgiveAt = now.Add(forgiveAfter)
}

func (c *compactor) skip(now time.Time, location string) {
	if c.skipped == nil || len(c.skipped) == maxSkipped {
		c.skipped = map[string]bool{}
	}
	c.skipped[location] = true
	c.forgiveAt = now.Add(forgiveAfter)
}

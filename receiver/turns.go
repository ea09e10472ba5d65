package receiver

import (
	"slices"
	"time"
)

// The fetch budget cannot hold a full fetch of every partition. This file decides whose turn it
// is, and how much each gets.

const (
	// nearEnd is the most unfetched offsets of a partition that does not count as backlogged.
	nearEnd = 100
	// overdraftAfter is how long partitions near their end wait for a budget that backlogs fill.
	overdraftAfter = 100 * time.Millisecond
)

// chooseFeeds lists the partitions for a broker's next shared request. Its wait is short if one
// that is left out may soon be ready. A response can fill up, so the order counts: first the
// partitions that got no whole batch, then those near their end, then the backlogs in turn. An
// overdraft is only for those near their end that hold nothing.
func (in *intake) chooseFeeds(b *fetcher, overdraft bool) turn {
	if in.s.heldBy() != "" {
		return turn{} // the data might wait in memory for hours
	}
	in.divideBudget()
	most := in.readAhead()
	now, all := time.Now(), true
	t := turn{wait: shortPoll, quiet: true, heard: now}
	choose := func(list []*feed, f *feed) []*feed {
		f.requested = true
		t.quiet = t.quiet && !f.partial && !f.comparing() && !f.behind(in.s.committed)
		if f.answered.Before(t.heard) {
			t.heard = f.answered
		}
		return append(list, f)
	}
	var partial, near, far []*feed
	for _, f := range b.queue {
		f.mu.Lock()
		backlog := f.backlogged(in.s.committed)
		switch {
		case !f.fetchedFrom(b):
		case f.alone:
			all = all && f.failure != nil
			if !f.requested && !f.full(most) && !now.Before(f.retryAt) {
				notify(b.wakeAlone)
			}
		case f.full(most):
			all = all && f.busyUntil.Sub(now) > 2*longPoll
		case f.requested, overdraft && (backlog || f.buffered > 0):
			all = false
		case f.partial:
			partial = choose(partial, f)
		case backlog:
			far = choose(far, f)
		default:
			near = choose(near, f)
		}
		f.mu.Unlock()
	}
	t.feeds = slices.Concat(partial, near, far)
	if all {
		t.wait = longPoll
	}
	return t
}

// requeue moves the served partitions that want more to the end of the queue.
func (b *fetcher) requeue(served []*feed, committed bool) {
	var last []*feed
	moved := make(map[*feed]bool)
	for _, f := range served {
		f.mu.Lock()
		if f.behind(committed) {
			last, moved[f] = append(last, f), true
		}
		f.mu.Unlock()
	}
	if len(last) > 0 {
		b.queue = append(slices.DeleteFunc(b.queue, func(f *feed) bool { return moved[f] }), last...)
	}
}

// divideBudget sets the ration. With a cap on each partition, no partition can use the rate that
// another leaves, so all need data at once.
func (in *intake) divideBudget() {
	if in.s.r.partitionCap() == 0 {
		in.ration.Store(0)
		return
	}
	busy := int64(0)
	for _, f := range in.feeds {
		f.mu.Lock()
		if f.buffered > 0 || f.backlogged(in.s.committed) {
			busy++
		}
		f.mu.Unlock()
	}
	in.budget.widen()
	in.ration.Store(max(1, in.budget.limit/2/max(1, busy)))
}

// readAhead returns how many bytes a partition asks for, and from how many its feed is full. So a
// feed holds up to twice that.
func (in *intake) readAhead() int {
	most := in.s.r.cfg.fetchSize(len(in.feeds))
	if ration := in.ration.Load(); ration > 0 {
		most = min(most, (ration+1)/2)
	}
	return int(most)
}

// full reports whether the feed takes no further chunk. The caller holds the lock.
func (f *feed) full(readAhead int) bool {
	return f.buffered >= readAhead || f.excerpted || f.compare.phase == compareDue
}

// backlogged reports whether the last response left many offsets to fetch. The caller holds the
// lock.
func (f *feed) backlogged(committed bool) bool { return f.unfetched(committed) > nearEnd }

package receiver

import (
	"context"
	"time"

	"forebay/receiver/recordset"
)

// This file decides when a shared request is sent, and how long the broker may wait with it.

// turn is a fetcher's next request.
type turn struct {
	feeds    []*feed       // in the order in which the response is to be filled
	reserved int64         // bytes of the budget
	wait     time.Duration // for records, at the broker
	quiet    bool          // no feed is known to have anything to fetch, so the order is free
	heard    time.Time     // the oldest of the feeds' last answers
}

// awaitTurn waits until there are partitions to fetch, and reserves bytes for them. It reserves
// none if ctx has ended.
func (in *intake) awaitTurn(ctx context.Context, l *link) turn {
	var due <-chan time.Time // of an overdraft
	for overdraft := false; ; {
		more := in.budget.changed()
		t := in.chooseFeeds(l.fetcher, overdraft)
		capped := in.s.r.limiter.HeldBy() != ""
		var pause time.Duration
		if len(t.feeds) > 0 && t.quiet && t.wait == shortPoll && (capped || overdraft) {
			// Short polls would follow one another for as long as the backlogs last.
			pause = time.Until(t.heard.Add(longPoll))
		}
		switch {
		case len(t.feeds) == 0, pause > 0:
		case overdraft:
			t.reserved = in.budget.overdraw(l.want())
		case capped && !t.quiet: // the last response was small only if the backlogs were left out
			t.reserved = in.budget.reserve(max(l.want(), int64(in.readAhead())))
		default:
			t.reserved = in.budget.reserve(l.want())
		}
		if t.reserved > 0 {
			return t
		}
		in.clearRequested(l.fetcher, t.feeds)
		if overdraft {
			overdraft = false
			continue
		}
		var paused <-chan time.Time
		if pause > 0 {
			paused, due = time.After(pause), nil
		} else if due == nil && len(t.feeds) > 0 {
			due = time.After(overdraftAfter)
		}
		select {
		case <-l.wake:
		case <-more:
		case <-paused:
		case <-due:
			overdraft, due = true, nil
		case <-ctx.Done():
			return turn{}
		}
	}
}

// forecast tells the fetcher for how long the caps on records keep the claim at a chunk. It errs
// on the short side, so it counts no record that the claim may drop.
func (c *claim) forecast(set []byte) {
	perSecond := c.s.r.recordCap()
	if perSecond == 0 {
		return
	}
	records := 0.0
	for len(set) > 0 {
		h, err := recordset.Next(set)
		if err != nil {
			break
		}
		if !h.Transactional {
			records += float64(max(0, int64(h.Records)-max(0, c.next-h.First)))
		}
		set = set[h.Size:]
	}
	lasts := time.Duration(min(records/perSecond, (24*time.Hour).Seconds()) * float64(time.Second))
	c.feed.mu.Lock()
	c.feed.busyUntil = time.Now().Add(lasts)
	c.feed.mu.Unlock()
	if lasts > longPoll {
		c.s.intake.wakeFetcher(c.feed)
	}
}

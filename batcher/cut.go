package batcher

import (
	"context"
	"errors"
	"time"

	"forebay/internal/record"
)

// cause says why a batch is cut. It is a metric label.
type cause string

const (
	causeInterval cause = "interval"
	causeBytes    cause = "bytes"
	causeRecords  cause = "records"
	causeRoom     cause = "room"
)

// schedule says when a cut is due. Its times count from the start of the term on the monotonic
// clock, so setting the wall clock moves no boundary.
type schedule struct {
	interval time.Duration
	// first is the first boundary, in (0, interval].
	first                time.Duration
	maxBytes, maxRecords int64
}

// newSchedule puts the boundaries on the multiples of the interval since the Unix epoch. wall is
// the wall clock at the start of the term.
func newSchedule(cfg *Config, wall time.Time) schedule {
	past := time.Duration(wall.UnixNano() % int64(cfg.Interval))
	if past < 0 {
		past += cfg.Interval
	}
	return schedule{
		interval: cfg.Interval,
		first:    cfg.Interval - past,
		maxBytes: cfg.MaxBytes, maxRecords: cfg.MaxRecords,
	}
}

// boundary returns the first boundary after a time.
func (s schedule) boundary(after time.Duration) time.Duration {
	if after < s.first {
		return s.first
	}
	return s.first + (after-s.first)/s.interval*s.interval + s.interval
}

// due says when and why the open batch must be cut. An empty batch is never due. The batch's first
// record arrived at since, or later. held means that a full log holds the intake.
func (s schedule) due(open record.OpenBatch, since time.Duration, held bool) (at time.Duration, why cause, ok bool) {
	switch {
	case open.Records == 0:
		return 0, "", false
	case s.maxBytes > 0 && open.Bytes >= s.maxBytes:
		return since, causeBytes, true
	case open.Full, s.maxRecords > 0 && open.Records >= s.maxRecords:
		return since, causeRecords, true
	case held:
		return since, causeRoom, true
	}
	return s.boundary(since), causeInterval, true
}

// smallStep is the largest backward step of the clock that the batcher hides.
const smallStep = 24 * time.Hour

// cutAt returns the time that a cut carries: the wall clock, raised so that it grows from batch to
// batch. If the clock is more than smallStep behind the last cut, either the clock or that cut is
// wrong. cutAt then returns the clock unchanged, and leaves the decision to the log.
func cutAt(wall time.Time, open record.OpenBatch) int64 {
	if open.LastCutAt-wall.UnixMilli() > smallStep.Milliseconds() {
		return wall.UnixMilli()
	}
	return max(wall.UnixMilli(), open.LastCutAt+1)
}

// unset is the arrival time of the first record while the open batch is empty.
const unset time.Duration = -1

// cutterLog is the part of the log that the cutter uses.
type cutterLog interface {
	BatchIndex
	CutLog
}

// cutter cuts the open batch when it is due, and sleeps in between.
type cutter struct {
	b        *Batcher
	log      cutterLog
	schedule schedule
	limits   *Cuts // the limits that schedule was built from; nil at first
	start    time.Time
	timer    *time.Timer
}

func (b *Batcher) newCutter() *cutter {
	timer := time.NewTimer(0)
	timer.Stop()
	return &cutter{b: b, log: b.log, start: time.Now(), timer: timer}
}

// followLimits rebuilds the schedule if the limits have changed.
func (c *cutter) followLimits() {
	now := c.b.limits.Load()
	if now == c.limits {
		return
	}
	cfg := Config{Interval: now.Interval, MaxBytes: now.MaxBytes, MaxRecords: now.MaxRecords}
	c.limits, c.schedule = now, newSchedule(&cfg, c.b.cfg.Clock().Add(-time.Since(c.start)))
}

// run cuts until ctx ends or the batcher is drained. It returns an error if it is the first to see
// the lead lost.
func (c *cutter) run(ctx context.Context) error {
	defer c.timer.Stop()
	since, failures := unset, 0
	for ctx.Err() == nil && !closed(c.b.stop) {
		c.followLimits()
		changed := c.log.Changed()
		held, heldChanged := c.log.Held()
		open, now := c.log.Open(), time.Since(c.start)
		if open.Records == 0 {
			since = unset
		} else if since == unset {
			since = now
		}
		at, why, ok := c.schedule.due(open, since, held != "")
		if !ok || at > now {
			c.wait(ctx, changed, heldChanged, at-now, ok)
			continue
		}
		switch err := c.cut(ctx, open, why); {
		case err == nil:
			// Records that arrived during the cut are due at the first boundary after its start,
			// even if the cut took longer.
			since, failures = now, 0
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, record.ErrLeadLost):
			return err
		case errors.Is(err, record.ErrRefused) && c.log.Open().Seq != open.Seq:
			since = unset // the log made this cut itself; another batch is open now
		default:
			failures++
			if failures == 1 {
				c.b.logger.Error("failed to cut a batch; retrying",
					"batch", c.b.id(open.Seq).String(), "error", err)
			}
			c.wait(ctx, nil, nil, logBackoff().delay(failures, c.b.cfg.Rand()), true)
		}
	}
	return nil
}

func (c *cutter) cut(ctx context.Context, open record.OpenBatch, why cause) error {
	c.b.cuts.put(open.Seq, time.Now())
	if err := c.log.Cut(ctx, open.Seq, cutAt(c.b.cfg.Clock(), open)); err != nil {
		c.b.metrics.cutFailures.Inc()
		return err
	}
	c.b.metrics.cuts.WithLabelValues(c.b.lane, string(why)).Inc()
	c.b.metrics.lastCut.Set(float64(open.Seq))
	for _, w := range c.b.sinks() {
		w.showCursor()
		select {
		case w.wasCut <- struct{}{}:
		default:
		}
	}
	return nil
}

// wait returns when a channel fires, d has passed (only if timed), or the batcher stops.
func (c *cutter) wait(ctx context.Context, changed, heldChanged <-chan struct{}, d time.Duration, timed bool) {
	if timed {
		c.timer.Reset(d)
		defer c.timer.Stop()
	}
	select {
	case <-changed:
	case <-heldChanged:
	case <-c.b.newLimits:
	case <-c.timer.C:
	case <-c.b.stop:
	case <-ctx.Done():
	}
}

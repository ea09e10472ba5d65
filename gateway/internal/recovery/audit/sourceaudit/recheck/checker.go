// Package recheck distinguishes differences from lag. It collects the suspects that scans of tables
// report, and watches them in both databases while the pipeline catches up. ../DESIGN.md explains the
// rules. One goroutine uses a [Checker].
package recheck

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"forebay/gateway/internal/recovery/audit/sourceaudit/catchup"
	"forebay/gateway/internal/recovery/audit/sourceaudit/changefeed"
	"forebay/gateway/internal/recovery/audit/sourceaudit/tablediff"
	"forebay/gateway/internal/recovery/audit/sourceaudit/tablepairs"
	"forebay/internal/base/retry"
	"forebay/sinks"
)

const (
	// maxSuspects and maxSuspectBytes bound the suspects that are rechecked together.
	maxSuspects, maxSuspectBytes = 20_000, 8 << 20
	// pollInterval is the least time between two looks at the pipeline and at all suspects.
	pollInterval = 250 * time.Millisecond
	// Between those, up to maxHot keys that change in the source are sampled with pauses of hotInterval.
	maxHot, hotInterval = 200, 2 * time.Millisecond
)

// Checker rechecks the suspects of one sink.
type Checker struct {
	Pipeline *catchup.Pipeline
	// Wait limits the time for one attempt to catch up, and for starting further attempts.
	Wait     time.Duration
	Progress func(format string, args ...any)
	// Obstacle says why the pipeline has failed to catch up, or is "". The checker then waits no more.
	Obstacle string

	open                  []*suspect
	openBytes, staleBytes int
}

// NewResult returns the empty result of a table.
func (c *Checker) NewResult(table *tablepairs.Table) *Result {
	return &Result{Table: table, checker: c}
}

// Scan compares a table that is bound. It stores a failure in the result.
func (c *Checker) Scan(ctx context.Context, r *Result) {
	if err := r.Scan(ctx, r); !errors.Is(err, errEnough) && r.Err == nil {
		r.Err = err
	}
}

// Flush decides about all suspects. It fails only if ctx ends.
func (c *Checker) Flush(ctx context.Context) error {
	for deadline := time.Now().Add(c.Wait); len(c.open) > 0 && c.Obstacle == ""; {
		if err := c.round(ctx); err != nil {
			c.Obstacle = err.Error()
		}
		if time.Now().After(deadline) {
			break
		}
	}
	for _, s := range c.open {
		if c.Obstacle != "" {
			s.result.Lagging.add(s.Row)
		} else {
			s.result.Restless.add(s.Row)
		}
	}
	c.open, c.openBytes = nil, 0
	return context.Cause(ctx)
}

// CatchUp waits until the changes that the source has now have passed through some topics, which are
// given with their connectors. It reports false, and sets Obstacle, if they have not.
func (c *Checker) CatchUp(ctx context.Context, topics map[string]string) bool {
	if c.Obstacle != "" {
		return false
	}
	window, err := c.Pipeline.Open(ctx, topics)
	if err == nil {
		err = c.await(ctx, window, func() bool { return retry.Sleep(ctx, pollInterval) == nil })
	}
	if err != nil {
		c.Obstacle = err.Error()
	}
	return err == nil
}

// await polls a window until it has caught up, or until pause returns false. An error of a poll may pass.
func (c *Checker) await(ctx context.Context, window *catchup.Window, pause func() bool) error {
	for deadline := time.Now().Add(c.Wait); ; {
		obstacle, err := window.Obstacle(ctx)
		if err != nil {
			obstacle = err.Error()
		}
		if obstacle == "" {
			return nil
		}
		left := time.Until(deadline)
		if left <= 0 {
			return errors.New(obstacle)
		}
		c.Progress("waiting up to %v for the pipeline: %s", left.Round(time.Second), obstacle)
		if !pause() {
			return context.Cause(ctx)
		}
	}
}

// round reads the suspects, waits for the pipeline, and confirms those that nothing has touched.
func (c *Checker) round(ctx context.Context) error {
	topics := map[string]string{}
	for r := range byTable(c.open) {
		maps.Copy(topics, r.Topics)
	}
	window, err := c.Pipeline.Open(ctx, topics)
	if err != nil {
		return err
	}
	if c.sample(ctx, c.open); len(c.open) == 0 {
		return nil
	}
	for _, s := range c.open {
		s.beginRound()
	}
	if err := c.await(ctx, window, func() bool { return c.watch(ctx) }); err != nil || len(c.open) == 0 {
		return err
	}
	c.sample(ctx, c.open)
	for r, suspects := range byTable(c.open) {
		if err := noteEvents(ctx, window, r, suspects); err != nil {
			return err
		}
	}
	c.open = slices.DeleteFunc(c.open, func(s *suspect) bool {
		isCertain := s.endRound()
		if isCertain {
			s.result.confirm(s)
		}
		return isCertain
	})
	return nil
}

// watch samples all suspects once, and then the hot ones until the next poll is due. It reports whether
// any suspects remain.
func (c *Checker) watch(ctx context.Context) bool {
	began := time.Now()
	c.sample(ctx, c.open)
	for until := time.Now().Add(max(pollInterval, 2*time.Since(began))); len(c.open) > 0 && time.Now().Before(until); {
		var hot []*suspect
		for _, s := range c.open {
			if s.isHot && len(hot) < maxHot {
				hot = append(hot, s)
			}
		}
		pause := time.Until(until)
		if len(hot) > 0 {
			c.sample(ctx, hot)
			pause = hotInterval
		}
		if retry.Sleep(ctx, pause) != nil {
			return false
		}
	}
	return len(c.open) > 0
}

func byTable(suspects []*suspect) map[*Result][]*suspect {
	groups := map[*Result][]*suspect{}
	for _, s := range suspects {
		groups[s.result] = append(groups[s.result], s)
	}
	return groups
}

// sample reads some suspects, and removes those that match or whose table cannot be read. It reads the
// copy first, so that the copy cannot be ahead.
func (c *Checker) sample(ctx context.Context, suspects []*suspect) {
	matches := map[*suspect]bool{}
	for r, group := range byTable(suspects) {
		keys := make([]tablediff.Key, len(group))
		for i, s := range group {
			keys[i] = s.Key
		}
		copied, copyErr := r.Copy.LookUp(ctx, keys)
		source, sourceErr := r.Source.LookUp(ctx, keys)
		if err := errors.Join(copyErr, sourceErr); err != nil {
			r.Err = err
			continue
		}
		for _, s := range group {
			if matches[s] = s.observe(source[s.Key], copied[s.Key]); matches[s] && s.Copy != "" {
				r.EqualRows++
			}
		}
	}
	c.open = slices.DeleteFunc(c.open, func(s *suspect) bool { return matches[s] || s.result.Err != nil })
}

// noteEvents finds the suspects of one table that events have touched during a window. Samples miss a
// row that has changed and changed back.
func noteEvents(ctx context.Context, window *catchup.Window, r *Result, suspects []*suspect) error {
	isTouched := map[tablediff.Key]bool{}
	for _, s := range suspects {
		if !s.hasMoved {
			isTouched[looseKey(s.Key.Parts())] = false
		}
	}
	if len(isTouched) == 0 {
		return nil
	}
	var touchesAll, isBlind bool
	err := window.Events(ctx, slices.Collect(maps.Keys(r.Topics)), func(e *changefeed.Event) {
		key := r.keyOf(e)
		if _, isSuspect := isTouched[key]; isSuspect {
			isTouched[key] = true
		}
		// A snapshot that is running may still reach any row.
		touchesAll = touchesAll || e.Op == sinks.OpRead
		isBlind = isBlind || key == ""
	})
	for _, s := range suspects {
		s.hasMoved, s.isBlind = s.hasMoved || touchesAll || isTouched[looseKey(s.Key.Parts())], isBlind
	}
	return err
}

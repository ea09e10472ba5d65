package continuous

import (
	"context"
	"fmt"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/recovery/audit"
)

// slotKind separates the checks that take seconds from those that may take hours.
type slotKind int

const (
	quick slotKind = iota
	long
	slotKinds
)

// purpose says why a check runs.
type purpose int

const (
	// probing finds out whether and how the destination can be read.
	probing purpose = iota
	verifyingNew
	rechecking
	// confirming verifies the batches in doubt again, to confirm a difference or its repair.
	confirming
	// trying finds out whether deliveries that had other settings match the present ones.
	trying
)

// check is one visit to a destination. Its goroutine has it to itself until it is sent back.
type check struct {
	sink     *sink
	slot     slotKind
	purpose  purpose
	settings *config.Sink
	live     audit.Live
	join     func(*sinkbuild.Sink)
	pacer    *pacer

	window audit.Window
	// covered is what a success adds to the sink's coverage.
	covered coverage
	// tried has the earlier deliveries in a trial's window, and matched is the result if they match.
	tried, matched spans
	// knownTo is that of the history from which the check was planned.
	knownTo time.Time
	// firstCut is that of the oldest new delivery, in Unix milliseconds.
	firstCut int64
	// generation is that of the sink when the check was planned.
	generation int

	began  time.Time
	shape  audit.Shape
	result *audit.Result
	err    error
}

// records counts those that the check compares or skips.
func (c *check) records() int64 { return c.covered.Compared + c.covered.Skipped }

// run gives up if the destination does not respond for the sink's timeout.
func (c *check) run(ctx context.Context) {
	c.began = time.Now()
	timeout := time.Duration(c.settings.Timeout)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchdog := time.AfterFunc(timeout, func() { cancel(fmt.Errorf("the destination did not respond within the sink's timeout of %v", timeout)) })
	defer watchdog.Stop()
	c.live.Progress = func() { watchdog.Reset(timeout) }
	c.live.Pace = func(ctx context.Context, records int) error {
		watchdog.Stop()
		defer watchdog.Reset(timeout)
		return c.pacer.wait(ctx, c.slot, records)
	}
	if c.err = c.visit(ctx); c.err != nil && ctx.Err() != nil {
		c.err = context.Cause(ctx)
	}
}

func (c *check) visit(ctx context.Context) (err error) {
	if c.live.Destination == nil {
		if c.live.Destination, err = audit.NewDestination(ctx, c.live.File, c.live.Sink, *c.settings, c.join); err != nil {
			return err
		}
	}
	switch c.purpose {
	case probing:
		c.shape, err = c.live.Destination.Shape(ctx)
	case trying:
		err = c.tryAllKeys(ctx)
	default:
		c.result, err = c.live.Verify(ctx, c.window)
	}
	return err
}

// tryAllKeys does not sample, because a mismatch in another group would later count as a difference.
func (c *check) tryAllKeys(ctx context.Context) (err error) {
	for group := range max(c.window.KeyGroups, 1) {
		c.window.KeyGroup = group
		if c.result, err = c.live.Verify(ctx, c.window); err != nil || !c.result.Matches {
			break
		}
	}
	return err
}

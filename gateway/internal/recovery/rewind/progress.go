package rewind

import (
	"context"
	"errors"
	"fmt"
	"time"

	"forebay/gateway/internal/delivery/destinations"
	"forebay/internal/api"
	"forebay/internal/base/retry"
)

const (
	// reportEvery is the pause between two reports of one step.
	reportEvery = 2 * time.Second
	// watchEvery is the pause between two looks at a sink that gets its batches again.
	watchEvery = 100 * time.Millisecond
)

// progress tells the operator what a repair is doing.
type progress struct {
	report func(string)
	last   time.Time
}

func (p *progress) say(format string, args ...any) {
	p.last = time.Now()
	p.report(fmt.Sprintf(format, args...))
}

func (p *progress) sayIfDue(format string, args ...any) {
	if time.Since(p.last) >= reportEvery {
		p.say(format, args...)
	}
}

// counter returns a function to call for each record or row.
func (p *progress) counter() func() {
	var read int64
	return func() {
		if read++; read%1024 == 0 {
			p.sayIfDue("  %d records and rows read", read)
		}
	}
}

// follow waits until all lanes have passed a rewind. It outlasts elections and outages.
func (r *repair) follow(ctx context.Context, id string) ([]Answer, error) {
	r.progress.say("redelivering; the sink continues even if you interrupt this command")
	for {
		lanes, err := r.all(ctx, Request{Verb: watch})
		if errors.Is(err, api.ErrNotFound) || errors.Is(err, api.ErrConflict) {
			return nil, err
		}
		if err != nil {
			r.progress.sayIfDue("  waiting: %s", api.OneLine(err))
		} else if done, err := r.hasPassed(lanes, id); done || err != nil {
			return lanes, err
		}
		if err := retry.Sleep(ctx, watchEvery); err != nil {
			return nil, fmt.Errorf("%w: run the command again to follow the progress of the repair", err)
		}
	}
}

func (r *repair) hasPassed(lanes []Answer, id string) (bool, error) {
	var all, left uint64
	var offsets int64
	var problem string
	passed := true
	for _, l := range lanes {
		all += l.Rewind.Until - l.Rewind.To
		switch {
		case l.Rewind.ID != id:
			return false, conflict("another command changed the rewind of sink %s: check `forebay status`", r.Name)
		case l.Cursor >= l.Rewind.Until && l.Rewind.Phase == destinations.Running && !l.Backfilling:
			continue
		case l.Health.Stopped:
			return false, conflict("sink %s stopped before the repair was complete, and the remaining records are still in %s: %s\nFix the cause, and run the command again",
				r.Name, r.command.source(), l.Health.Problem)
		case l.Health.Problem != "":
			problem = "; retrying: " + l.Health.Problem
		}
		passed = false
		offsets += l.Left
		left += l.Rewind.Until - min(l.Cursor, l.Rewind.Until)
	}
	switch {
	case !r.command.backfills():
		r.progress.sayIfDue("  %d of %d batches%s", all-min(all, left), all, problem)
	case offsets > 0:
		r.progress.sayIfDue("  %d records remaining%s", offsets, problem)
	default:
		r.progress.sayIfDue("  catching up with the log%s", problem)
	}
	return passed, nil
}

package batcher

import (
	"context"
	"errors"
	"slices"
	"time"

	"forebay/internal/base/budget"
)

// Speculation starts a second attempt at a batch while the first one is slow. Only one of them
// settles. The first to succeed delivers the batch, and the other is cancelled.
//
// The fields are the keys of spark.speculation. These things differ from Spark:
//   - Spark compares a task with the other tasks of its stage. A sink has no such peers, so an
//     attempt is compared with the sink's last 100 deliveries in this lane and term.
//   - Spark's quantile is the share of a stage's tasks that must have finished. Here it is the
//     share of those 100 deliveries that must have been faster than the attempt.
//   - Spark starts the copy on another host. Here it runs in the same process. So it helps against
//     a slow request or connection, and not against a slow node.
type Speculation struct {
	Enabled bool
	// Interval is how often running attempts are checked. Required if Enabled.
	Interval time.Duration
	// Quantile is from 0 to 1. Deliveries that have not happened yet count as not faster. So with
	// 0.9, a term makes 90 deliveries before it speculates.
	Quantile float64
	// Multiplier times the median delivery is the time that an attempt must exceed. At least 1.
	Multiplier float64
}

// speculationSample is how many deliveries an attempt is compared with.
const speculationSample = 100

func (s Speculation) validate(g Guarantee) []error {
	var errs []error
	if s.Enabled && !(s.Interval > 0 && s.Quantile >= 0 && s.Quantile <= 1 && s.Multiplier >= 1) {
		errs = append(errs, errors.New("invalid speculation settings: expected interval > 0, 0 <= quantile <= 1 and multiplier >= 1"))
	}
	if s.Enabled && g == AtMostOnce {
		errs = append(errs, errors.New("speculation cannot be used with at-most-once delivery, because a second attempt would break that guarantee"))
	}
	return errs
}

// isSlow reports whether an attempt that has worked for elapsed gets a second one. recent are the
// durations of the last deliveries, at most speculationSample, in any order.
func (s Speculation) isSlow(elapsed time.Duration, recent []time.Duration) bool {
	n := len(recent)
	if n == 0 {
		return false
	}
	sorted := slices.Clone(recent)
	slices.Sort(sorted)
	median := (float64(sorted[(n-1)/2]) + float64(sorted[n/2])) / 2
	faster, _ := slices.BinarySearch(sorted, elapsed)
	return float64(elapsed) > s.Multiplier*median && float64(faster)/speculationSample >= s.Quantile
}

// durations are those of the last deliveries, oldest first.
type durations []time.Duration

func (d *durations) add(took time.Duration) {
	*d = append((*d)[max(0, len(*d)+1-speculationSample):], took)
}

// noteSuccess records how long the successful attempt of a slot has worked.
func (win *window) noteSuccess(sl *slot) {
	win.durations.add(sl.result.clock.elapsed())
	if sl.result != sl.attempts[0] {
		win.w.metrics.add(win.w.metrics.all.speculationWon, 1)
	}
}

// speculate starts a second attempt beside each slow one. An attempt that waits for its turn or
// for the log is not slow.
func (win *window) speculate(ctx context.Context) {
	for _, sl := range win.slots {
		clock := sl.attempts[0].clock
		if len(sl.attempts) > 1 || !clock.running() || !win.w.cfg.Speculation.isSlow(clock.elapsed(), win.durations) {
			continue
		}
		if win.failure != nil || win.w.mustStop(ctx) {
			return
		}
		if err := win.startSecond(ctx, sl); err != nil {
			win.cannotStart(err)
			return
		}
	}
}

func (win *window) startSecond(ctx context.Context, sl *slot) error {
	if err := win.w.log.Verify(ctx); err != nil {
		return err
	}
	select {
	case sl.settling <- struct{}{}:
		defer func() { <-sl.settling }()
	default:
		return nil // the first attempt is settling
	}
	if !sl.attempts[0].clock.running() {
		return nil // it has returned or reached the gate meanwhile
	}
	memory := budget.QueueOf(ctx).TryReserve(win.w.memoryFor(ctx, sl.seq))
	if memory == nil {
		return nil // a second attempt is not worth a wait
	}
	if _, err := win.start(ctx, sl, memory); err != nil {
		return err
	}
	win.w.metrics.add(win.w.metrics.all.speculated, 1)
	win.w.logger.Debug("started a speculative attempt in parallel with a slow attempt", "batch", win.w.b.id(sl.seq).String())
	return nil
}

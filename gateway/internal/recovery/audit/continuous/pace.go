package continuous

import (
	"context"
	"math"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"forebay/gateway/internal/config"
	"forebay/replicate"
)

const (
	// roundTime is how long the checks of all sinks' new deliveries may take together. More records
	// than fit are sampled.
	roundTime = 15 * time.Second
	// paceBurst must be at least the number of records for which a comparison asks at once.
	paceBurst = 1024
	// While a sink is catching up, the audit runs at a yieldFactor of its rate, and starts a check
	// only if the last one was yieldDelay ago.
	yieldFactor = 0.1
	yieldDelay  = 30 * time.Second
)

// pacer enforces audit.maxRate. It is safe for concurrent use.
type pacer struct {
	all *rate.Limiter
	// long has half of the rate, so that a recheck cannot keep new deliveries from being verified.
	long *rate.Limiter
}

func newPacer() *pacer {
	return &pacer{all: rate.NewLimiter(1, paceBurst), long: rate.NewLimiter(1, paceBurst)}
}

func (p *pacer) setRate(maxRate int64, yields bool) {
	limit := rate.Limit(maxRate)
	if yields {
		limit *= yieldFactor
	}
	p.all.SetLimit(limit)
	p.long.SetLimit(limit / 2)
}

// recordsIn returns how many records the present rate allows in some time.
func (p *pacer) recordsIn(d time.Duration) int64 {
	return int64(min(float64(p.all.Limit())*d.Seconds(), math.MaxInt32))
}

func (p *pacer) wait(ctx context.Context, slot slotKind, records int) error {
	if slot == long {
		if err := p.long.WaitN(ctx, records); err != nil {
			return err
		}
	}
	return p.all.WaitN(ctx, records)
}

// fairShare returns the highest limit for each demand at which all of them together fit into a
// budget. What a modest sink leaves over goes to the others.
func fairShare(demands []int64, budget int64) int64 {
	slices.Sort(demands)
	for i, demand := range demands {
		left := int64(len(demands) - i)
		if demand > budget/left || left == 1 {
			return budget / left
		}
		budget -= demand
	}
	return budget
}

// isCatchingUp reports whether some sink is late and is delivering, so that it needs the CPU and the
// destination more than the audit does. A sink that is blocked, paused or rate-limited does not.
func isCatchingUp(lanes []*replicate.Lane, file *config.File) bool {
	for _, lane := range lanes {
		for _, s := range lane.Sinks() {
			if s.Behind == 0 || s.Paused || s.Detached {
				continue
			}
			settings := file.Sinks[s.Name]
			oldest, _ := lane.Batch(s.Cursor)
			last, _ := lane.DoneOf(s.Name, s.Cursor-1)
			isLate := time.Since(time.UnixMilli(oldest.CutAt)) > time.Duration(file.Batch.Interval+settings.Gathering().Time)+time.Second
			if isLate && settings.MaxRate == 0 && time.Since(time.UnixMilli(last.DoneAt)) < roundTime {
				return true
			}
		}
	}
	return false
}

// restAfter returns how long a destination is left alone after a check. A destination that takes
// longer to read than its records explain, such as a table without the index or a folder with very
// many files, is busy with the audit for only a small share of the time.
func restAfter(scanTime time.Duration, records int64) time.Duration {
	const perRecord, factor, longest = 20 * time.Microsecond, 20, time.Hour
	return min(factor*max(scanTime-time.Duration(records)*perRecord, 0), longest)
}

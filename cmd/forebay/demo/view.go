package demo

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"forebay/internal/api"
)

// view reports what happens, once after each batch.
type view struct {
	out   io.Writer
	start time.Time
	last  map[uint32]uint64 // the newest batch of each lane that was shown
	fresh time.Time         // when a newer batch was first seen
	led   string            // the leaders that were last shown
	read  map[string]bool   // the files whose posted records were shown
}

func (v *view) say(format string, args ...any) {
	fmt.Fprintf(v.out, "%6.1fs  %s\n", time.Since(v.start).Seconds(), fmt.Sprintf(format, args...))
}

// gatherTime is how long the view waits for the other lanes' batches of the same moment.
const gatherTime = time.Second

// look shows each lane's newest batch that all sinks have, unless it was shown already. If only some
// lanes have such a batch, look leaves them to a later call until gather has passed.
func (v *view) look(ctx context.Context, p *producer, f *fleet, gather time.Duration) {
	status, err := f.status(ctx)
	if err != nil {
		return // killed, or not up yet
	}
	if len(status.Lanes) > 1 {
		v.leaders(status)
	}
	var fresh []api.Batch
	for _, lane := range status.Lanes {
		page, err := f.batches(ctx, lane.Lane, 0, 5)
		if err != nil {
			return
		}
		i := slices.IndexFunc(page.Batches, func(b api.Batch) bool { _, done := deliveredAfter(b); return done })
		if i >= 0 && page.Batches[i].Seq > v.last[lane.Lane] {
			fresh = append(fresh, page.Batches[i])
		}
	}
	if len(fresh) == 0 {
		return
	}
	if v.fresh.IsZero() {
		v.fresh = time.Now()
	}
	if len(fresh) < len(status.Lanes) && time.Since(v.fresh) < gather {
		return
	}
	v.fresh = time.Time{}
	v.intake(status, p)
	for _, batch := range fresh {
		delay, _ := deliveredAfter(batch)
		v.last[batch.Lane] = batch.Seq
		v.say("batch %s: %d records, delivered to both sinks %s after it was cut", batch.ID, batch.Records, delay.Round(time.Millisecond))
	}
	v.top(ctx, f)
	v.posted(f)
}

// leaders shows who leads which lane, when that has changed.
func (v *view) leaders(s api.Status) {
	var words []string
	for _, l := range s.Lanes {
		words = append(words, fmt.Sprintf("%s leads lane %d", cmp.Or(l.Leader, "nobody"), l.Lane))
	}
	if led := strings.Join(words, ", "); led != v.led {
		v.led = led
		v.say("%s", led)
	}
}

// deliveredAfter returns the time from a batch's cut to its last delivery, if all are done.
func deliveredAfter(b api.Batch) (time.Duration, bool) {
	var delay time.Duration
	for _, s := range b.Sinks {
		if s.DoneAt == nil {
			return 0, false
		}
		delay = max(delay, s.DoneAt.Sub(b.CutAt))
	}
	return delay, len(b.Sinks) > 0
}

// intake shows what comes in, over all lanes.
func (v *view) intake(s api.Status, p *producer) {
	var rate float64
	var waiting, size int64
	held := ""
	for _, l := range s.Lanes {
		rate += l.Intake.RecordsPerSecond
		size += l.Log.Bytes
		held = cmp.Or(held, l.Intake.HeldBy)
		for _, q := range l.Partitions {
			waiting += max(q.End-q.Next, 0)
		}
	}
	limit := ""
	for _, r := range s.Lanes[0].Receivers { // posts have no limit, so the lane has none
		if r.Limit > 0 {
			limit = fmt.Sprintf(" of at most %d", r.Limit)
		}
	}
	v.say("consuming %.0f records/s%s (limited by %s) | produced %d, waiting in Kafka %d | log %.1f MiB",
		rate, limit, cmp.Or(held, "nothing"), p.confirmed(), waiting, float64(size)/(1<<20))
}

// top shows the most popular pages.
func (v *view) top(ctx context.Context, f *fleet) {
	top, err := topPages(ctx, f.database(), 10)
	if err != nil {
		return
	}
	for i := 0; i < len(top); i += 5 {
		var cells []string
		for _, page := range top[i:min(i+5, len(top))] {
			cells = append(cells, fmt.Sprintf("%s %9s", page.name, tenths(page.score)))
		}
		fmt.Fprintf(v.out, "         %s\n", strings.Join(cells, "  "))
	}
}

// tenths writes whole tenths as a decimal number.
func tenths(n int64) string {
	sign := ""
	if n < 0 {
		sign, n = "-", -n
	}
	return fmt.Sprintf("%s%d.%d", sign, n/10, n%10)
}

package backfill

import (
	"math"
	"time"

	"forebay/internal/api"
)

const (
	// paceWindow is the least time over which a backfill is judged.
	paceWindow = time.Minute
	// stalledAfter is the least time without a chunk after which the last rate no longer counts.
	stalledAfter = 10 * time.Minute
)

// pace is the speed of a sink at work. It compares the ends of chunks, because between them the
// sink stands while the log grows.
type pace struct {
	samples []paceSample
	// movedAt is when the sink last took a chunk, or waited for its maxRate.
	movedAt time.Time
}

type paceSample struct {
	at         time.Time
	done, left int64
}

func (p *pace) note(s paceSample, held bool) {
	if held {
		p.movedAt = s.at
	}
	if n := len(p.samples); n > 0 && p.samples[n-1].done == s.done {
		return
	}
	p.movedAt = s.at
	p.samples = append(p.samples, s)
	for len(p.samples) > 2 && s.at.Sub(p.samples[1].at) >= paceWindow {
		p.samples = p.samples[1:]
	}
}

func (p *pace) show(b *api.SinkBackfill, now time.Time) {
	if len(p.samples) == 0 || b.Left == 0 { // the sink may wait for the log
		return
	}
	first, last := p.samples[0], p.samples[len(p.samples)-1]
	span := last.at.Sub(first.at)
	if now.Sub(p.movedAt) > max(stalledAfter, 2*span) {
		b.NotCatchingUp = true
		return
	}
	if span <= 0 {
		return
	}
	b.OffsetsPerSecond = new(float64(max(last.done-first.done, 0)) / span.Seconds())
	gained := first.left - last.left
	if gained <= 0 {
		b.NotCatchingUp = span >= paceWindow
		return
	}
	b.SecondsToGo = new(math.Ceil(float64(last.left) / float64(gained) * span.Seconds()))
}

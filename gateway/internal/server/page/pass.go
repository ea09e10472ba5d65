package page

import (
	"context"
	"time"

	"forebay/internal/record"
)

// readTime is how long one pass may read blocks from the disk.
const readTime = 100 * time.Millisecond

// pass is one reading of what a lane has gained.
type pass struct {
	ctx           context.Context //nolint:containedctx // a pass lasts for one call
	log           Log
	now, interval int64
	// began is when the node started. Only later cuts and deliveries are worth reading the disk.
	began int64

	counted map[uint64][]record.TopicCount // by batch, so that sinks share the work
	reading time.Duration
}

func (p *pass) hasTime() bool { return p.reading < readTime && p.ctx.Err() == nil }

// counts returns a batch's records by topic. If the state does not know them and mayRead is set,
// it reads the batch while the pass has time.
func (p *pass) counts(b record.BatchInfo, mayRead bool) ([]record.TopicCount, bool) {
	seq := b.ID.Seq
	counts, known := p.counted[seq]
	if !known {
		counts, known = p.log.TopicCounts(seq)
	}
	if !known && mayRead && p.hasTime() {
		began := time.Now()
		var err error
		counts, err = p.log.ReadTopicCounts(p.ctx, seq)
		known = err == nil
		p.reading += time.Since(began)
	}
	if known {
		p.counted[seq] = counts
	}
	return counts, known
}

// shown is the period of which rates are shown.
func (p *pass) shown() period { return ratePeriod(p.now, p.interval) }

// arrival is the period in which a batch's records entered the log. cutBefore may be 0.
func (p *pass) arrival(b record.BatchInfo, cutBefore int64) period {
	return period{max(cutBefore, b.CutAt-p.interval), b.CutAt}
}

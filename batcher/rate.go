package batcher

import (
	"context"
	"fmt"
	"time"

	"forebay/internal/record"
)

// A batch waits for MaxRate before its attempt begins, never within a read. A sink holds a
// transaction, a lock or a request open while it reads, and servers end those that take too long.
// So the rate spaces whole batches: a batch of n records begins n/rate after the previous one, or
// later. Unused time is not saved up, so no burst follows an outage.

const (
	// shareRefresh is how often a waiting batch asks for the lane's share again.
	shareRefresh = time.Second
	// readGrace is how long an attempt may take to begin its read. A longer wait delays the next
	// batch, so that a destination which hung does not get two at once.
	readGrace = 100 * time.Millisecond
	// maxCost keeps the time for a huge batch at a tiny rate from overflowing.
	maxCost = 10 * 365 * 24 * time.Hour
)

// pacer spaces the attempts of one sink. Its methods take the time as an argument.
type pacer struct {
	// spent is the time up to which the rate is used. It starts at the beginning of the term, so a
	// restart or a fail-over gives no batch for free.
	spent    time.Time
	bookings uint64

	// counted is the batch whose records were counted last, or 0.
	counted uint64
	records int64
}

// booking is what an attempt was expected to take.
type booking struct {
	number  uint64
	records int64
}

// cost is the time that records take at a rate. A negative count gives a negative time.
func cost(records int64, rate float64) time.Duration {
	return time.Duration(max(-float64(maxCost), min(float64(records)*float64(time.Second)/rate, float64(maxCost))))
}

// wait returns how long a batch must wait, or 0.
func (p *pacer) wait(now time.Time, records int64, rate float64) time.Duration {
	return max(0, p.spent.Add(cost(records, rate)).Sub(now))
}

// book notes that a batch begins. One without records uses up no time.
func (p *pacer) book(now time.Time, records int64) booking {
	if records == 0 {
		return booking{}
	}
	p.spent = later(p.spent, now)
	p.bookings++
	return booking{p.bookings, records}
}

// correct replaces a booking with the number of records that the attempt really read. So an
// attempt that found the destination down costs nothing. Time is given back only if no later batch
// has begun. readAt is when the read began.
func (p *pacer) correct(b booking, given int64, readAt time.Time, rate float64) {
	if given > 0 {
		p.spent = later(p.spent, readAt.Add(-readGrace))
	}
	if given > b.records || b.number == p.bookings {
		p.spent = p.spent.Add(cost(given-b.records, rate))
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// rate is this lane's part of MaxRate, in records per second.
func (win *window) rate() float64 {
	w := win.w
	rate := w.cfg.MaxRate * w.b.cfg.Share(w.cfg.Topics)
	w.metrics.set(w.metrics.all.rateLimit, rate)
	return rate
}

// admit returns a batch's records for the sink, and how long it must wait. Both are 0 without a
// rate.
func (win *window) admit(ctx context.Context, seq uint64) (records int64, held time.Duration, err error) {
	if win.w.cfg.MaxRate == 0 {
		return 0, 0, nil
	}
	if win.pacer.counted != seq {
		for _, p := range win.w.partsAt(seq) {
			n, err := win.count(ctx, p.seq)
			if err != nil {
				return 0, 0, err
			}
			records += n
		}
		win.pacer.counted, win.pacer.records = seq, records
	}
	return win.pacer.records, win.pacer.wait(time.Now(), win.pacer.records, win.rate()), nil
}

// count counts the sink's letters and the records of its topics. The log knows only the sum of
// all topics.
func (win *window) count(ctx context.Context, seq uint64) (records int64, err error) {
	info, ok := win.w.reader.Batch(seq)
	if !ok {
		return 0, fmt.Errorf("batch %s: %w", record.ShortBatch(win.w.b.id(seq)), record.ErrReleased)
	}
	for _, letters := range info.Letters {
		if letters.Sink == win.w.cfg.Name {
			records += letters.DeadLetters + letters.Redriven
		}
	}
	want := win.w.rules.Routes.At(seq)
	if want == nil || win.w.backfills() {
		return records + info.Records, nil
	}
	memory, err := win.reserve(ctx, seq)
	if err != nil {
		return 0, err
	}
	defer memory.Release()
	err = win.w.reader.Read(ctx, seq, record.ReadSoFar{}, want, func(*record.Record) error {
		records++
		return nil
	})
	return records, err
}

// charge books what an attempt was really given.
func (win *window) charge(g *gatedAttempt) {
	if win.w.cfg.MaxRate > 0 {
		win.pacer.correct(g.booking, g.given, g.readAt, win.rate())
	}
}

// countReads notes the longest read of the attempt. So a sink that reads a batch twice pays once.
func (g *gatedAttempt) countReads(b *record.Batch) {
	inner := *b
	readAll := func(ctx context.Context, fn func(*record.Record, record.Presence) error) error {
		if g.readAt.IsZero() {
			g.readAt = time.Now()
		}
		var records int64
		err := inner.Each(ctx, func(rec *record.Record, presence record.Presence) error {
			if presence == record.Included {
				records++
			}
			return fn(rec, presence)
		})
		g.given = max(g.given, records)
		return err
	}
	b.SetReader(readAll)
}

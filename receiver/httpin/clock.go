package httpin

import (
	"context"
	"slices"
	"time"

	"forebay/internal/record"
)

// clockPeriod is how often the writer stores the key clock while no block carries it.
const clockPeriod = time.Minute

// clock reads the key clock, in milliseconds.
func (w *Writer) clock() int64 { return w.clockBase + time.Since(w.began).Milliseconds() }

// storeClock stores the key clock while keys wait to expire. A lane that is full of keys accepts
// no block that would carry the clock. Without this entry, each new leader would start from the
// old clock, so frequent changes of leader would keep the keys from expiring.
func (w *Writer) storeClock(ctx context.Context) {
	stored, now := w.log.KeyClock(), w.clock()
	hasKeys := func(receiver string) bool {
		limits, known := w.cfg.Limits(receiver)
		count, _ := w.log.Receipts(&record.Posted{Receiver: receiver, Clock: stored, Window: limits.Window.Milliseconds()})
		return known && count > 0
	}
	if now-stored < clockPeriod.Milliseconds()/2 || !slices.ContainsFunc(w.log.KeyReceivers(), hasKeys) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, appendPatience)
	defer cancel()
	// A failure only lengthens the window, and the next call tries again.
	_ = w.log.SetKeyClock(ctx, now)
}

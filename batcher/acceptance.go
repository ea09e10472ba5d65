package batcher

import (
	"context"

	"forebay/internal/record"
)

// acceptanceWatcher is a Sink that judges whether it refuses most of its records.
type acceptanceWatcher interface {
	// NoteAcceptance is called after the done entry of each delivery, in order.
	NoteAcceptance(ctx context.Context, delivery record.Acceptance)
	// MostlyRefused may be called by any goroutine at any time.
	MostlyRefused() (recent record.Acceptance, mostly bool)
}

// MostlyRefused tells whether a sink has refused most of its recent records.
func (b *Batcher) MostlyRefused(sink string) (recent record.Acceptance, mostly bool) {
	for _, w := range b.sinks() {
		if watcher, ok := w.cfg.Sink.(acceptanceWatcher); ok && w.cfg.Name == sink {
			return watcher.MostlyRefused()
		}
	}
	return record.Acceptance{}, false
}

// noteRefused counts records that the sink has just refused. Those that only stay out of a rewound
// batch do not count, because they say nothing about today's settings.
func (w *worker) noteRefused(records int, reason string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.unreported.Refused += int64(records)
	w.unreported.Reason = record.Shorten(reason, maxReason)
}

// reportAcceptance follows reportDelivered. It includes the refusals of the earlier attempts.
func (w *worker) reportAcceptance(ctx context.Context, j *job) {
	w.mu.Lock()
	delivery := w.unreported
	w.unreported = record.Acceptance{}
	w.mu.Unlock()
	if c := j.counts.Load(); c != nil {
		delivery.Accepted = c.Written
	}
	if watcher, ok := w.cfg.Sink.(acceptanceWatcher); ok {
		watcher.NoteAcceptance(ctx, delivery)
	}
}

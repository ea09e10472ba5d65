package batcher

import (
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/record"
)

// watching runs a Watcher with a batch interval of an hour.
func watching(t *testing.T, openBatches bool) (*fakeLog, *watchedSink, *bench) {
	t.Helper()
	l, sink := newFakeLog("a"), &watchedSink{fakeSink: newFakeSink()}
	sink.opening = sink.look
	cfg := sink.config("a")
	cfg.Sink, cfg.OpenBatches = sink, openBatches
	all := testConfig(cfg)
	all.Interval = time.Hour
	return l, sink, run(t, all, l)
}

// The destination is checked between two cuts, whether or not records keep coming.
func TestADestinationIsWatchedWhileTheBatchGrows(t *testing.T) {
	for name, tt := range map[string]struct {
		openBatches bool
		every       time.Duration
	}{
		"idle sink, busy log":   {false, time.Second},
		"open batch, busy log":  {true, time.Second},
		"open batch, quiet log": {true, 35 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, sink, r := watching(t, tt.openBatches)
				for offset := range int64(35 * time.Second / tt.every) {
					l.accept("t", offset)
					pass(tt.every)
				}
				expect(t, "watched", sink.watched.Load(), int32(3))
				expect(t, "one attempt at most", len(sink.tried()) <= 1, true)
				sink.away.Store(true)
				pass(watchInterval)
				expect(t, "state", r.state("a").State, StateRetrying)
				expect(t, "error", r.state("a").LastError, "not mounted")
				sink.away.Store(false)
				pass(time.Hour)
				expect(t, "durable", seqs(sink.took()), []uint64{1})
				r.end()
				expect(t, "broken contract", sink.brokenContract, "")
			})
		})
	}
}

// An operator pauses a sink to work on its destination. The destination is not checked during the
// pause, but right after it ends.
func TestAPausedDestinationIsLeftAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink, r := watching(t, false)
		pass(time.Second)
		l.set("a", func(s *record.SinkState) { s.Paused = true })
		pass(time.Minute)
		expect(t, "watched in the pause", sink.watched.Load(), int32(0))
		l.set("a", func(s *record.SinkState) { s.Paused = false })
		pass(time.Second)
		expect(t, "watched after it", sink.watched.Load(), int32(1))
		r.end()
	})
}

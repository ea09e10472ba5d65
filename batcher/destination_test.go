package batcher

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/record"
)

// awayErr says that a destination is not the one that was opened.
type awayErr struct{ error }

func (awayErr) Reopens() bool { return true }

var errAway = awayErr{errors.New("not mounted")}

// TestRoutesHoldFromTheirBatchOn: a batch keeps the routes that applied when its records arrived.
func TestRoutesHoldFromTheirBatchOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := newFakeLog("a"), newFakeSink()
		for offset := int64(1); offset <= 8; offset += 2 {
			l.accept("clicks", offset)
			l.batch("views", offset+1)
		}
		cfg := sink.config("a")
		cfg.Topics = []string{"nothing"}
		cfg.Routes = []Route{{From: 2, Topics: []string{"clicks"}}, {From: 3}, {From: 4, Topics: []string{"views"}}}
		r := run(t, testConfig(cfg), l)
		expect(t, "durable", sink.took(), []try{{Seq: 1, Offsets: []int64{1}}, {Seq: 2, Offsets: []int64{3}}, {Seq: 3, Offsets: []int64{5, 6}}, {Seq: 4, Offsets: []int64{8}}})
		r.end()
		cfg.Routes = []Route{{From: 3}, {From: 2}}
		if _, err := New(testConfig(cfg), l); err == nil {
			t.Error("routes that do not grow are taken")
		}
	})
}

// TestADestinationThatWentAwayIsOpenedAgain: it is reopened soon, however long the backoff is.
// Open gets the cursor that the log has by then.
func TestADestinationThatWentAwayIsOpenedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := newFakeLog("a"), newFakeSink()
		l.batch("t", 1)
		l.batch("t", 2)
		sink.write = func(_ context.Context, n int) error {
			if n == 2 {
				l.set("a", func(s *record.SinkState) { s.Cursor = 1 }) // as Open may do
				return errAway
			}
			return nil
		}
		sink.opening = func(n int) error {
			if n > 1 && n < 9 {
				return errAway
			}
			return nil
		}
		r := run(t, testConfig(sink.config("a")), l)
		pass(20 * time.Second)
		expect(t, "state", r.state("a").State, StateRetrying)
		expect(t, "error", r.state("a").LastError, "not mounted")
		pass(20 * time.Second)
		expect(t, "opened at", sink.nexts, []uint64{1, 1, 1, 1, 1, 1, 1, 1, 1})
		expect(t, "durable", seqs(sink.took()), []uint64{1, 1, 2})
		expect(t, "broken contract", sink.brokenContract, "")
		r.end()
	})
}

// watchedSink is a Watcher.
type watchedSink struct {
	*fakeSink
	watched atomic.Int32
	away    atomic.Bool
}

func (s *watchedSink) Watch(context.Context) error {
	s.watched.Add(1)
	return s.look(0)
}

func (s *watchedSink) look(int) error {
	if s.away.Load() {
		return errAway
	}
	return nil
}

// TestAnIdleDestinationIsLookedAfter: its problems are reported before a batch arrives.
func TestAnIdleDestinationIsLookedAfter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := newFakeLog("a"), &watchedSink{fakeSink: newFakeSink()}
		sink.opening = sink.look
		cfg := sink.config("a")
		cfg.Sink = sink
		r := run(t, testConfig(cfg), l)
		pass(3*watchInterval + time.Second)
		expect(t, "watched", sink.watched.Load(), int32(3))
		sink.away.Store(true)
		pass(watchInterval)
		expect(t, "state", r.state("a").State, StateRetrying)
		sink.away.Store(false)
		pass(reopenRetry)
		expect(t, "state", r.state("a").State, StateIdle)
		expect(t, "error", r.state("a").LastError, "")
		r.end()
		expect(t, "watched", sink.watched.Load(), int32(4))
	})
}

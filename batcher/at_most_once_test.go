package batcher

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/record"
)

// HARD-CASES 9.
func TestAtMostOnceCommitsBeforeTheWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink, cfg := refusing(Park)
		cfg.Guarantee = AtMostOnce
		var atWrite []string
		sink.write = func(context.Context, int) error {
			atWrite = append(atWrite, fmt.Sprint("cursor ", l.cursor("a"), ", refusals ", len(l.refused)))
			return nil
		}
		l.batch("t", 1, 2)
		r := run(t, testConfig(cfg), l)
		expect(t, "when it writes", atWrite, []string{"cursor 2, refusals 1"})
		expect(t, "durable", sink.took(), []try{{Seq: 1, Offsets: []int64{2}}})
		expect(t, "dones", l.doneCount(), 1)
		r.end()
	})
}

func TestAtMostOnceLosesAndSaysSo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := newFakeLog("a"), newFakeSink()
		cfg := sink.config("a")
		cfg.Guarantee = AtMostOnce
		sink.write = failing(1, errDown)
		l.batch("t", 1)
		l.batch("t", 2)
		var out transcript
		whole := testConfig(cfg)
		whole.Logger = textLogger(&out)
		r := run(t, whole, l)
		expect(t, "state", r.state("a").State, StateRetrying)
		pass(time.Minute)
		expect(t, "tries", seqs(sink.tried()), []uint64{1, 2})
		expect(t, "with a backoff between", times(sink.tried()), seconds(0, 1))
		expect(t, "durable", seqs(sink.took()), []uint64{2})
		expect(t, "history", r.Deliveries(1)[0].State, StateLost)
		expect(t, "said", strings.Count(out.String(), "batch lost"), 1)
		r.end()
	})
}

func TestAtMostOnceLosesNothingBeforeItSettled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := newFakeLog("a"), newFakeSink()
		cfg := sink.config("a")
		cfg.Guarantee = AtMostOnce
		sink.before = failing(2, errDown)
		l.batch("t", 1)
		r := run(t, testConfig(cfg), l)
		pass(time.Minute)
		expect(t, "durable", seqs(sink.took()), []uint64{1})
		r.end()
	})
}

// With at-most-once, the batcher waits for the done entry even after the attempt's timeout.
// Otherwise an entry that succeeded late would lose the batch silently.
func TestAtMostOnceKnowsWhetherItsDoneWasTaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink, first := newFakeLog("a"), newFakeSink(), true
		l.onDone = func() error {
			if !first {
				return nil
			}
			first = false
			time.Sleep(time.Minute)
			return errors.Join(l.takeDone(record.Done{Sink: "a", Seq: 1}), errors.New("no answer"))
		}
		cfg := sink.config("a")
		cfg.Guarantee = AtMostOnce
		l.batch("t", 1)
		r := run(t, testConfig(cfg), l)
		pass(time.Hour)
		expect(t, "durable", seqs(sink.took()), []uint64{1})
		r.end()
	})
}

func TestAtMostOnceBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink, cfg := refusing(Block)
		cfg.Guarantee = AtMostOnce
		l.batch("t", 1)
		r := run(t, testConfig(cfg), l)
		expect(t, "state", r.state("a").State, StateBlocked)
		expect(t, "cursor", l.cursor("a"), 1)
		sink.accepting()
		pass(time.Minute)
		expect(t, "durable", seqs(sink.took()), []uint64{1})
		r.end()
	})
}

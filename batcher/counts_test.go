package batcher

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/record"
)

// filtering stands before a sink. It reads each batch three times, and leaves out every fourth
// offset. The last reading maps nothing.
type filtering struct {
	Sink
	has func() bool // whether the destination has the batch already
}

func (f filtering) Deliver(ctx context.Context, b record.Batch, settle func(context.Context, []record.Refusal) error) error {
	if f.has() {
		return nil
	}
	filter := func(rec *record.Record) error {
		if rec.Offset%4 == 0 {
			record.NoteLeftOut(ctx, rec)
			record.NoteLeftOut(ctx, rec)
		}
		return nil
	}
	if err := errors.Join(b.Read(ctx, filter), b.Read(ctx, filter)); err != nil {
		return err
	}
	return f.Sink.Deliver(ctx, b, settle)
}

func TestEachRecordIsCountedOnce(t *testing.T) {
	for name, c := range map[string]struct {
		hasAfter int // attempts, of which the first fails
		want     [2]int64
	}{
		"written by the second attempt":     {2, [2]int64{1, 2}},
		"written by an attempt that failed": {1, [2]int64{1, 2}},
		"written before a restart":          {0, [2]int64{0, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, sink, cfg := refusing(Park)
				sink.write = failing(1, errDown)
				cfg.Sink = filtering{sink, func() bool { return len(sink.tried()) >= c.hasAfter }}
				l.batch("t", 2, 3, 4, 8)
				r := run(t, testConfig(cfg), l)
				pass(time.Minute)
				got := r.Counts()["a"]
				expect(t, "cursor", r.state("a").Cursor.Seq, uint64(2))
				expect(t, "written and left out", [2]int64{got.Written, got.LeftOut}, c.want)
				r.end()
			})
		})
	}
}

func TestASpeculativeAttemptIsNotCountedTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sink := newOverlapper(t)
		sink.write = at(10, 1, taking(25*time.Second), taking(time.Second))
		sink.open = true
		r := run(t, testConfig(SinkConfig{
			Name: "a", Guarantee: AtLeastOnce, Sink: filtering{sink, func() bool { return false }},
			Speculation: Speculation{Enabled: true, Interval: time.Second, Multiplier: 1.5},
		}), backlog(10, 2))
		pass(20 * time.Second)
		got := r.Counts()["a"]
		expect(t, "written and left out", [2]int64{got.Written, got.LeftOut}, [2]int64{15, 5})
		r.end()
	})
}

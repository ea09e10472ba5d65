package batcher

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/base/retry"
	"forebay/internal/record"
)

// TestRandomWindows mixes concurrency, speculation and a rate with random delays, failures,
// refusals, pauses and ends of terms. Each record must be delivered or parked, once, and the done
// entries must come in order.
func TestRandomWindows(t *testing.T) {
	for seed := range uint64(200) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { randomWindow(t, seed) })
		})
	}
}

// strictLog fails the test for an entry that is not at the cursor, and lists the parked records.
type strictLog struct {
	cursorLog
	t      *testing.T
	slow   func()
	parked *sync.Map // by offset
}

func (l strictLog) Done(ctx context.Context, done record.Done) error {
	if cursor := l.cursor(done.Sink); cursor != done.Seq {
		l.t.Errorf("the done of batch %d came at cursor %d", done.Seq, cursor)
	}
	return l.cursorLog.Done(ctx, done)
}

func (l strictLog) Refuse(ctx context.Context, sink string, seq uint64, drop bool, refusals []record.Refusal) error {
	l.slow()
	for _, r := range refusals {
		if _, twice := l.parked.LoadOrStore(r.Offset, true); twice {
			l.t.Errorf("record %d was parked twice", r.Offset)
		}
	}
	err := l.cursorLog.Refuse(ctx, sink, seq, drop, refusals)
	if err != nil {
		l.t.Errorf("the refusals of batch %d: %v", seq, err)
	}
	return err
}

func randomWindow(t *testing.T, seed uint64) {
	const batches, perBatch = 30, 3
	luck := &dice{rng: rand.New(rand.NewPCG(seed, 1))}
	var healed atomic.Bool
	slow := func() { time.Sleep(time.Duration(luck.roll(300)) * time.Millisecond) }
	l := strictLog{backlog(batches, perBatch), t, slow, &sync.Map{}}
	l.onVerify = func(context.Context) error { slow(); return nil }
	l.onDone = func() error {
		slow()
		if !healed.Load() && luck.roll(10) == 0 {
			return errDown
		}
		return nil
	}
	for range 3 { // as after a set-back
		seq := 2 + luck.roll(batches-1)
		l.left[uint64(seq)] = []record.RecordID{{Topic: "t", Offset: int64(seq * perBatch)}}
		l.parked.Store(int64(seq*perBatch), true)
	}
	sink := newOverlapper(t)
	sink.refuse = func(*record.Record, int) bool { return luck.roll(12) == 0 } // attempts disagree
	fault := func(ctx context.Context, _ uint64, _ int) error {
		switch roll := luck.roll(40); {
		case healed.Load():
			return nil
		case roll == 0:
			return errDown
		case roll == 1:
			return reopeningErr{errDown}
		case roll == 2:
			return retry.Sleep(ctx, time.Hour)
		case roll < 6:
			time.Sleep(4 * time.Second) // it notices the end of its context late
			return nil
		}
		return retry.Sleep(ctx, time.Duration(luck.roll(500))*time.Millisecond)
	}
	sink.connect, sink.prepare, sink.write, sink.confirm = fault, fault, fault, fault
	cfg := sink.config(1 + int(seed%5))
	cfg.Refused, cfg.MaxRate = Park, float64(seed%3*2)
	cfg.Speculation = Speculation{Enabled: seed%2 == 0, Interval: time.Second, Quantile: 0.01, Multiplier: 1}
	pause := func(paused bool) { l.set("a", func(s *record.SinkState) { s.Paused = paused }) }
	for range 1 + luck.roll(4) {
		r := run(t, testConfig(cfg), l)
		for range 1 + luck.roll(10) {
			pass(time.Duration(luck.roll(20_000)) * time.Millisecond)
			pause(luck.roll(5) == 0)
		}
		r.end()
	}
	healed.Store(true)
	pause(false)
	r := run(t, testConfig(cfg), l)
	pass(10 * time.Minute)
	r.end()

	var want []int64
	for offset := range int64(batches * perBatch) {
		if _, parked := l.parked.Load(offset + 1); !parked {
			want = append(want, offset+1)
		}
	}
	expect(t, "offsets", sink.offsets(), want)
	expect(t, "dones", l.doneSeqs(), seqs(sink.took()))
	if !slices.IsSorted(l.doneSeqs()) || l.doneCount() != batches {
		t.Errorf("the dones are %v", l.doneSeqs())
	}
	if limit := cfg.Concurrency; sink.most > 2*limit || (sink.most > limit && !cfg.Speculation.Enabled) {
		t.Errorf("%d attempts ran at once, with concurrency %d", sink.most, limit)
	}
}

package batcher

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/record"
)

// A fakeLog has no letters, and numbers a sink's refusals of a batch from 1.

func (l *fakeLog) Send(context.Context, string, uint64, string, []record.Refusal) error {
	return record.ErrTooNew
}

func (l *fakeLog) ReadLetters(context.Context, uint64, string, func(*record.Record) error) error {
	return nil
}

func (l *fakeLog) Unpark(context.Context, string, uint64, []uint64) error { return nil }

func (l *fakeLog) LeftOutParked(sink string, seq uint64, leftOut func(record.RecordID) bool) (ids []uint64) {
	for i, id := range l.Excluded(sink, seq) {
		if leftOut(id) {
			ids = append(ids, uint64(i)+1)
		}
	}
	return ids
}

// letterLog notes what is sent and unparked. Each batch has one letter for the sink "a".
type letterLog struct {
	*fakeLog
	sendErr, unparkErr error
	noDrops            int // if not 0, refusals with a higher id are drops
	sent               []string
	unparked           []uint64
}

func (l *letterLog) Send(_ context.Context, sink string, seq uint64, to string, refusals []record.Refusal) error {
	defer l.lock()()
	for _, r := range refusals {
		l.sent = append(l.sent, fmt.Sprint(sink, " ", seq, " ", to, " ", r.Offset))
	}
	return l.sendErr
}

func (l *letterLog) Batch(seq uint64) (record.BatchInfo, bool) {
	info, ok := l.fakeLog.Batch(seq)
	info.Letters = []record.LetterCount{{Sink: "a", Redriven: 1}}
	return info, ok
}

func (l *letterLog) ReadLetters(_ context.Context, _ uint64, _ string, fn func(*record.Record) error) error {
	return fn(&record.Record{Topic: "old", Offset: 99})
}

func (l *letterLog) LeftOutParked(sink string, seq uint64, leftOut func(record.RecordID) bool) []uint64 {
	return slices.DeleteFunc(l.fakeLog.LeftOutParked(sink, seq, leftOut), func(id uint64) bool {
		return l.noDrops > 0 && id > uint64(l.noDrops)
	})
}

func (l *letterLog) Unpark(_ context.Context, _ string, _ uint64, ids []uint64) error {
	defer l.lock()()
	l.unparked = append(l.unparked, ids...)
	return l.unparkErr
}

// heal ends the faults, and forgets what was tried.
func (l *letterLog) heal() {
	defer l.lock()()
	l.sent, l.sendErr, l.unparked, l.unparkErr = nil, nil, nil, nil
}

// sendingSink refuses odd offsets of the topic t, and sends them to "dead".
func sendingSink() (*fakeSink, SinkConfig) {
	s := newFakeSink()
	s.refuse = func(rec *record.Record) string {
		if rec.Topic == "t" && rec.Offset%2 == 1 {
			return "odd"
		}
		return ""
	}
	cfg := s.config("a")
	cfg.Refused, cfg.Topics = "sink:dead", []string{"t"}
	return s, cfg
}

func TestRefusedRecordsAreSentBeforeTheWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &letterLog{fakeLog: newFakeLog("a"), sendErr: errors.New("no such sink")}
		l.batch("t", 0, 1, 2)
		s, cfg := sendingSink()
		b := run(t, testConfig(cfg), l)
		defer b.end()
		expect(t, "state", b.state("a").State, StateBlocked)
		expect(t, "written", len(s.took()), 0)
		l.heal()
		pass(DefaultBlockedRetry + time.Second)
		expect(t, "sent", l.sent, []string{"a 1 dead 1"})
		expect(t, "written, the letter last and whatever its topic", s.took()[0].Offsets, []int64{0, 2, 99})
	})
}

func TestDeadLettersAreParkedUntilTheUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, said := newFakeLog("a"), &transcript{}
		l.batch("t", 0, 1, 2)
		_, sink := sendingSink()
		cfg := testConfig(sink)
		cfg.Logger = textLogger(said)
		run(t, cfg, l).end()
		expect(t, "parked", l.refused, []string{"a 1 false [1]"})
		expect(t, "said", strings.Contains(said.String(), "run `forebay parked redrive --all --sink a`"), true)
	})
}

func TestManyWaitingLettersAreCutAtOnce(t *testing.T) {
	at, _, due := schedule{interval: time.Hour, first: time.Hour}.due(record.OpenBatch{Records: 1, Full: true}, 0, false)
	expect(t, "due at once", due && at == 0, true)
}

// scriptedSink runs a function as its Deliver.
type scriptedSink func(context.Context, record.Batch, func(context.Context, []record.Refusal) error) error

func (s scriptedSink) Deliver(ctx context.Context, b record.Batch, settle func(context.Context, []record.Refusal) error) error {
	return s(ctx, b, settle)
}

func refusalsOf(offsets ...int64) (list []record.Refusal) {
	for _, o := range offsets {
		list = append(list, record.Refusal{RecordID: record.RecordID{Topic: "t", Offset: o}})
	}
	return list
}

// TestALateWriteUnparksWhatItHolds: HARD-CASES 47. The old leader refuses record 1. Its successor
// parks records 2 and 3 and drops record 4. Only then does the old leader call LastRefusal.
func TestALateWriteUnparksWhatItHolds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, said := &letterLog{fakeLog: newFakeLog("a"), noDrops: 3}, &transcript{}
		l.batch("t", 0, 1, 2, 3, 4)
		lead := func(sink scriptedSink) *bench {
			cfg := testConfig(SinkConfig{Name: "a", Guarantee: ExactlyOnce, Refused: Park, Sink: sink})
			cfg.Logger = textLogger(said)
			return run(t, cfg, l)
		}
		var old record.Batch
		lead(func(ctx context.Context, b record.Batch, settle func(context.Context, []record.Refusal) error) error {
			expect(t, "the number without refusals", b.LastRefusal(), 0)
			old = b
			err := settle(ctx, refusalsOf(1))
			<-ctx.Done()
			return errors.Join(err, ctx.Err())
		}).end()

		l.unparkErr = errors.New("the log is slow")
		b := lead(func(ctx context.Context, b record.Batch, settle func(context.Context, []record.Refusal) error) error {
			if err := settle(ctx, refusalsOf(2, 3, 4)); err != nil {
				return err
			}
			if err := b.Found(ctx, b.LastRefusal()); err != nil || len(l.unparked) > 0 {
				t.Errorf("the attempt's own number unparks %v: %v", l.unparked, err)
			}
			return b.Found(ctx, old.LastRefusal())
		})
		defer b.end()
		expect(t, "no done before the entry", l.cursor("a"), 1)
		l.heal()
		pass(time.Minute)
		expect(t, "unparked", l.unparked, []uint64{2, 3})
		expect(t, "cursor", l.cursor("a"), 2)
		expect(t, "said", strings.Count(said.String(), `contains them anyway" lane=7 sink=a batch=7-00000000000000000001 records=1`), 1)
	})
}

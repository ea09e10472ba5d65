package batcher

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/record"
)

// runLog is a fakeLog with the runs of the sink "a". Batch n has the offsets 10n and 10n+1.
type runLog struct {
	*fakeLog
	runs   [][2]uint64
	out    map[uint64][]record.RecordID
	tooNew error
	room   int64
}

func (l *runLog) add(batches int) {
	for range batches {
		n := int64(l.LastSeq() + 1)
		l.batch("t", 10*n, 10*n+1)
	}
	synctest.Wait()
}

func (l *runLog) RunOf(_ string, seq uint64) (first, last uint64) {
	defer l.lock()()
	for _, r := range l.runs {
		if r[0] <= seq && seq <= r[1] {
			return r[0], r[1]
		}
	}
	return seq, seq
}

func (l *runLog) CanFixRuns() error { return l.tooNew }

func (l *runLog) MaxRunBytes() int64 { return l.room }

func (l *runLog) FixRun(_ string, first, last uint64) error {
	defer l.lock()()
	l.runs = append(l.runs, [2]uint64{first, last})
	return nil
}

func (*runLog) RangesOf(context.Context, record.BatchInfo) ([]record.Range, error) { return nil, nil }

func (l *runLog) Done(_ context.Context, done record.Done) error {
	if _, last := l.RunOf("a", l.cursor("a")); last != done.Seq {
		return record.ErrRefused
	}
	l.set("a", func(s *record.SinkState) { s.Cursor = done.Seq + 1 })
	return nil
}

func (l *runLog) Refuse(_ context.Context, _ string, seq uint64, _ bool, refusals []record.Refusal) error {
	defer l.lock()()
	for _, r := range refusals {
		l.out[seq] = append(l.out[seq], r.RecordID)
	}
	return nil
}

func (l *runLog) Excluded(_ string, seq uint64) []record.RecordID {
	defer l.lock()()
	return l.out[seq]
}

// gathering returns a sink whose runs take a minute, or four batches.
func gathering(batches int) (*runLog, *fakeSink, SinkConfig) {
	l, sink := &runLog{fakeLog: newFakeLog("a"), out: map[uint64][]record.RecordID{}}, newFakeSink()
	l.add(batches)
	cfg := sink.config("a")
	cfg.Gather, cfg.OpenBatches = Gather{Time: time.Minute, Bytes: 36}, true
	return l, sink, cfg
}

// HARD-CASES 114 and 115.
func TestWhenARunIsDue(t *testing.T) {
	for name, change := range map[string]func(*SinkConfig){
		"plain":        func(*SinkConfig) {},
		"with a rate":  func(c *SinkConfig) { c.MaxRate = 1e12 },
		"at most once": func(c *SinkConfig) { c.Guarantee = AtMostOnce },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, sink, cfg := gathering(3)
				change(&cfg)
				due := time.Now().Add(time.Minute)
				pass(40 * time.Second)
				r := run(t, testConfig(cfg), l)
				defer r.end()
				pass(19 * time.Second)
				expect(t, "the first goes alone", seqs(sink.took()), []uint64{1})
				expect(t, "state", r.state("a").State, StateGathering)
				expect(t, "deadline", r.state("a").GathersUntil.Sub(due), 0)
				expect(t, "slows the intake", r.Loads()[0].AtWork, false)
				pass(time.Second)
				expect(t, "by time", sink.took()[1].Offsets, []int64{20, 21, 30, 31})
				l.add(6)
				expect(t, "by bytes", seqs(sink.took()), []uint64{1, 3, 7})
				l.hold("full")
				synctest.Wait()
				expect(t, "entries", l.runs, [][2]uint64{{2, 3}, {4, 7}, {8, 9}})
				expect(t, "written", r.Counts()["a"].Written, 18)
				expect(t, "state", r.state("a").State, StateIdle)
			})
		})
	}
}

// HARD-CASES 113 and 135.
func TestBatchesComeAgainAsTheyCameBefore(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*runLog, *SinkConfig)
		want   []uint64
	}{
		"other settings": {func(*runLog, *SinkConfig) {}, []uint64{1, 3, 7}},
		"turned off":     {func(_ *runLog, c *SinkConfig) { c.Gather = Gather{} }, []uint64{1, 3, 4, 5, 6, 7}},
		"in a window":    {func(_ *runLog, c *SinkConfig) { c.Gather, c.MaxRate = Gather{}, 100 }, []uint64{1, 3, 4, 5, 6, 7}},
		"set back":       {func(_ *runLog, c *SinkConfig) { c.Gather.Reached = func() uint64 { return 5 } }, []uint64{1, 3, 4, 5, 7}},
		"an old node":    {func(l *runLog, _ *SinkConfig) { l.runs, l.tooNew = nil, record.ErrTooNew }, []uint64{1, 2, 3, 4, 5, 6, 7}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, sink, cfg := gathering(7)
				l.runs = [][2]uint64{{2, 3}}
				c.change(l, &cfg)
				r := run(t, testConfig(cfg), l)
				defer r.end()
				pass(time.Minute)
				expect(t, "batches", seqs(sink.took()), c.want)
				expect(t, "notice", len(r.Notices("a")) > 0, l.tooNew != nil)
			})
		})
	}
}

// HARD-CASES 115 and 116.
func TestASlowRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink, cfg := gathering(3)
		l.runs = [][2]uint64{{1, 2}}
		sink.before = func(ctx context.Context, _ int) error { <-ctx.Done(); return ctx.Err() }
		r := run(t, testConfig(cfg), l)
		defer r.end()
		expect(t, "slows the intake", r.Loads()[0].AtWork, false)
		l.add(4)
		expect(t, "once the next is due", r.Loads()[0].AtWork, true)
		pass(cfg.Timeout)
		expect(t, "names the key", strings.Contains(r.state("a").LastError, "sinks.a.timeout"), true)
	})
}

// HARD-CASES 116. The sink's list has room for two refusals.
func TestTheLimitOfRefusalsCountsPerBatch(t *testing.T) {
	for second, want := range map[int64][]int64{21: {10, 20, 30}, 10: {10, 11, 20, 21, 30}} {
		synctest.Test(t, func(t *testing.T) {
			l, sink, cfg := gathering(3)
			l.runs, cfg.Refused = [][2]uint64{{1, 3}}, Drop
			sink.before = failing(1, &record.RefusalsFullError{Err: errDown, List: []record.Refusal{
				{RecordID: record.RecordID{Topic: "t", Offset: 11}}, {RecordID: record.RecordID{Topic: "t", Offset: second}},
			}})
			sink.refuse = func(rec *record.Record) string { return map[int64]string{31: "no"}[rec.Offset] }
			r := run(t, testConfig(cfg), l)
			defer r.end()
			expect(t, "fails", r.state("a").State == StateRetrying, second == 10)
			pass(time.Second)
			expect(t, "records", sink.took()[0].Offsets, want)
			expect(t, "of batch 3", l.out[3], []record.RecordID{{Topic: "t", Offset: 31}})
		})
	}
}

func TestARunDoesNotFillASmallLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink, cfg := gathering(6)
		l.room = cfg.Gather.Bytes / 2
		r := run(t, testConfig(cfg), l)
		defer r.end()
		expect(t, "batches", seqs(sink.took()), []uint64{1, 3, 5})
	})
}

// unreachableSink fails its checks with an error that needs no reopening.
type unreachableSink struct{ watchedSink }

func (s *unreachableSink) Watch(context.Context) error {
	if s.away.Load() {
		return errDown
	}
	return nil
}

func TestAFailedCheckShowsWhileARunWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, plain, cfg := gathering(2)
		sink := &unreachableSink{watchedSink{fakeSink: plain}}
		sink.away.Store(true)
		cfg.Sink, cfg.Gather.Time = sink, time.Hour
		r := run(t, testConfig(cfg), l)
		defer r.end()
		pass(watchInterval)
		for range 3 {
			pass(7 * time.Second)
			expect(t, "state", r.state("a").State, StateRetrying)
		}
		sink.away.Store(false)
		pass(time.Minute)
		expect(t, "state", r.state("a").State, StateGathering)
		expect(t, "retries", r.state("a").Retries, 0)
		expect(t, "batches", seqs(plain.took()), []uint64{1})
	})
}

// HARD-CASES 126 and 166.
func TestASlotIgnoresRunsAndRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink, cfg := gathering(2)
		first := time.Now().UnixMilli()
		pass(time.Second)
		l.add(1)
		l.out[2] = []record.RecordID{{Topic: "t", Offset: 20}}
		var slots []record.Slot
		sink.refuse = func(*record.Record) string {
			slots = append(slots, sink.batch.Slot())
			return ""
		}
		r := run(t, testConfig(cfg), l)
		defer r.end()
		pass(time.Minute)
		expect(t, "batches", seqs(sink.took()), []uint64{1, 3})
		expect(t, "slots", slots[2:], []record.Slot{
			{Seq: 2, CutAt: first, Index: 1}, {Seq: 3, CutAt: first + 1000}, {Seq: 3, CutAt: first + 1000, Index: 1},
		})
	})
}

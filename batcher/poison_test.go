package batcher

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/record"
)

// chokingSink fails at some offsets, and cannot tell why. During an outage it fails at all.
type chokingSink struct {
	*fakeSink
	bad           []int64
	outage, cured atomic.Bool
}

func (s *chokingSink) Deliver(ctx context.Context, b record.Batch, settle func(context.Context, []record.Refusal) error) error {
	err := b.Read(ctx, func(rec *record.Record) error {
		if s.outage.Load() || (!s.cured.Load() && slices.Contains(s.bad, rec.Offset)) {
			return &record.UnexplainedError{Err: errors.New("500")}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return s.fakeSink.Deliver(ctx, b, settle)
}

func (s *fakeSink) offsets() (all []int64) {
	for _, batch := range s.took() {
		all = append(all, batch.Offsets...)
	}
	return all
}

func choking(policy Policy, bad ...int64) (*fakeLog, *chokingSink, SinkConfig) {
	sink := &chokingSink{fakeSink: newFakeSink(), bad: bad}
	cfg := sink.config("a")
	cfg.Sink = sink
	cfg.Refused = policy
	return newFakeLog("a"), sink, cfg
}

// standsAt expects the sink "a" to name a record.
func (r *bench) standsAt(t *testing.T, offset int64, evidence Evidence) Obstacle {
	t.Helper()
	s := r.state("a")
	if s.Obstacle == nil {
		t.Fatalf("no record is named: %+v", s)
	}
	expect(t, "offset", s.Obstacle.Records[0].Offset, offset)
	expect(t, "evidence", s.Obstacle.Evidence, evidence)
	expect(t, "named in "+s.LastError, strings.Contains(s.LastError, fmt.Sprint("t/0@", offset)), evidence != EvidenceOthersFail)
	return *s.Obstacle
}

func (r *bench) skips(t *testing.T, o Obstacle) {
	t.Helper()
	if err := r.Skip(t.Context(), "a", o); err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
}

func TestAPoisonRecordWaitsForASkip(t *testing.T) {
	variants := map[string]func(*SinkConfig){
		"block":        func(c *SinkConfig) { c.Refused = Block },
		"drop":         func(c *SinkConfig) { c.Refused = Drop },
		"dead letters": func(c *SinkConfig) { c.Refused = "sink:dead" },
		"at most once": func(c *SinkConfig) { c.Guarantee = AtMostOnce },
		"window":       func(c *SinkConfig) { c.MaxRate = 1000 },
		"open batches": func(c *SinkConfig) { c.OpenBatches = true },
	}
	for name, change := range variants {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, sink, cfg := choking(Park, 0, 3, 4, 6)
				change(&cfg)
				l.batch("t", 0, 1, 2, 3, 4, 5, 6)
				r := run(t, testConfig(cfg), l)
				defer r.end()
				for _, bad := range sink.bad {
					pass(time.Minute)
					expect(t, "state", r.state("a").State, StateBlocked)
					expect(t, "durable", sink.offsets(), []int64(nil))
					o := r.standsAt(t, bad, EvidenceOthersPass)
					r.skips(t, o)
					expect(t, "a second skip fails", errors.Is(r.Skip(t.Context(), "a", o), ErrMovedOn), true)
				}
				pass(time.Second)
				expect(t, "parked", l.refused, []string{"a 1 false [0]", "a 1 false [3]", "a 1 false [4]", "a 1 false [6]"})
				expect(t, "durable", sink.offsets(), []int64{1, 2, 5})
			})
		})
	}
}

func TestALoneRecordIsRefusedOnlyAfterAnotherHasPassed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink, cfg := choking(Drop, 1)
		cfg.RefuseAfter = time.Minute
		l.batch("t", 1)
		r := run(t, testConfig(cfg), l)
		defer r.end()
		pass(time.Hour)
		r.standsAt(t, 1, EvidenceUntested)
		expect(t, "state", r.state("a").State, StateRetrying)
		l.batch("t", 2)
		pass(50 * time.Second)
		r.standsAt(t, 1, EvidenceOthersPass)
		expect(t, "the time is named", strings.Contains(r.state("a").LastError, "will be refused at 2000-01-01T01:01:"), true)
		pass(20 * time.Second)
		expect(t, "dropped", l.refused, []string{"a 1 true [1]"})
		expect(t, "durable", sink.offsets(), []int64{2})
	})
}

func TestAnOutageRefusesNoRecord(t *testing.T) {
	// With a bad offset, the outage begins after that record has been named.
	for _, bad := range []int64{-1, 2, 3} {
		synctest.Test(t, func(t *testing.T) {
			l, sink, cfg := choking(Drop, bad)
			cfg.RefuseAfter = time.Minute
			sink.outage.Store(bad < 0)
			l.batch("t", 1, 2, 3)
			r := run(t, testConfig(cfg), l)
			defer r.end()
			pass(30 * time.Second)
			sink.outage.Store(true)
			pass(time.Hour)
			r.standsAt(t, max(1, bad), EvidenceOthersFail)
			expect(t, "state", r.state("a").State, StateRetrying)
			sink.cured.Store(true)
			sink.outage.Store(false)
			pass(time.Minute)
			expect(t, "refused", l.refused, []string(nil))
			expect(t, "durable", sink.offsets(), []int64{1, 2, 3})
			expect(t, "obstacle", r.state("a").Obstacle, (*Obstacle)(nil))
		})
	}
}

func TestSkipOfRefusedRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink, cfg := refusing(Block)
		l.batch("t", 2, 3, 5, 7)
		r := run(t, testConfig(cfg), l)
		defer r.end()
		o := r.standsAt(t, 3, EvidenceRefused)
		o.Records = o.Records[:1]
		r.skips(t, o)
		r.skips(t, r.standsAt(t, 5, EvidenceRefused))
		expect(t, "parked", l.refused, []string{"a 1 false [3]", "a 1 false [5 7]"})
		expect(t, "durable", sink.offsets(), []int64{2})
	})
}

// retryAll is a rewind with --with-refused, in which no record is taken.
type retryAll struct{ log *runLog }

func (retryAll) Preparation(uint64) func(context.Context) error { return nil }

func (retryAll) Protects(uint64) bool { return false }

func (r retryAll) Retried(_ context.Context, seq uint64) ([]record.RecordID, error) {
	return r.log.Excluded("a", seq), nil
}

func (retryAll) Readmit(_ context.Context, _ uint64, ids []record.RecordID) error {
	if len(ids) > 0 {
		return fmt.Errorf("%v are readmitted", ids)
	}
	return nil
}

func TestSkipInARewoundRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink, cfg := gathering(3)
		l.runs = [][2]uint64{{1, 3}}
		l.out[2] = []record.RecordID{{Topic: "t", Offset: 21}}
		cfg.Sink = &chokingSink{fakeSink: sink, bad: []int64{21, 30}}
		cfg.Rewind = retryAll{l}
		r := run(t, testConfig(cfg), l)
		defer r.end()
		pass(time.Minute)
		r.skips(t, r.standsAt(t, 21, EvidenceOthersPass))
		r.skips(t, r.standsAt(t, 30, EvidenceOthersPass))
		expect(t, "parked", l.out, map[uint64][]record.RecordID{2: {{Topic: "t", Offset: 21}}, 3: {{Topic: "t", Offset: 30}}})
		expect(t, "durable", sink.offsets(), []int64{10, 11, 20, 31})
	})
}

func TestRetriedRecordsOverflowTheListOfARun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink, cfg := gathering(2)
		l.runs = [][2]uint64{{1, 2}}
		l.out[1] = []record.RecordID{{Topic: "t", Offset: 11}}
		l.out[2] = []record.RecordID{{Topic: "t", Offset: 21}}
		cfg.Rewind = retryAll{l}
		sink.before = failing(1, &record.RefusalsFullError{Err: errDown, List: []record.Refusal{{RecordID: l.out[1][0]}, {RecordID: l.out[2][0]}}})
		r := run(t, testConfig(cfg), l)
		defer r.end()
		expect(t, "durable", sink.offsets(), []int64{10, 20})
		expect(t, "refusals", len(l.out[1])+len(l.out[2]), 2)
	})
}

func TestTheStatusSaysWhyNoSearchIsPossible(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink, cfg := choking(Park, 2)
		sink.before = func(context.Context, int) error { return errors.New("a grant is missing") }
		l.batch("t", 1, 2)
		r := run(t, testConfig(cfg), l)
		defer r.end()
		pass(time.Minute)
		expect(t, "error", r.state("a").LastError, "500; the search for a record that causes this error also failed: a grant is missing")
	})
}

func TestASinkThatIsNotOpenGetsNoTrial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink, cfg := choking(Park)
		sink.before = failing(1, permanentErr{errDown})
		sink.opening = func(n int) error {
			if n == 1 {
				return nil
			}
			return &record.UnexplainedError{Err: errDown}
		}
		l.batch("t", 1, 2)
		r := run(t, testConfig(cfg), l)
		defer r.end()
		_ = r.Resume("a")
		pass(time.Minute)
		expect(t, "tries", len(sink.tried()), 1)
	})
}

func TestAResumedSinkAtAPoisonRecordIsNotShownAsPaused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink, cfg := choking(Park, 2)
		sink.write = func(ctx context.Context, _ int) error {
			<-ctx.Done()
			return ctx.Err()
		}
		l.batch("t", 1, 2)
		r := run(t, testConfig(cfg), l)
		defer r.end()
		pass(time.Minute)
		sink.cured.Store(true)
		for _, paused := range []bool{true, false} {
			l.set("a", func(s *record.SinkState) { s.Paused = paused })
			synctest.Wait()
		}
		expect(t, "state", r.state("a").State, StateDelivering)
	})
}

// watchedLog counts the reads of one batch.
type watchedLog struct {
	*fakeLog
	seq   uint64
	reads atomic.Int64
}

func (l *watchedLog) Read(ctx context.Context, seq uint64, soFar record.ReadSoFar, want func(string) bool, fn func(*record.Record) error) error {
	if seq == l.seq {
		l.reads.Add(1)
	}
	return l.fakeLog.Read(ctx, seq, soFar, want, fn)
}

func TestASearchDoesNotReadTheBacklogOfOtherTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _, cfg := choking(Park, 1)
		cfg.Topics = []string{"t"}
		for i, topic := range []string{"t", "busy", "t"} {
			l.batch(topic, int64(i+1))
			l.infos[i].Ranges = []record.Range{{Topic: topic}}
		}
		watched := &watchedLog{fakeLog: l, seq: 2}
		r := run(t, testConfig(cfg), watched)
		defer r.end()
		pass(time.Minute)
		r.standsAt(t, 1, EvidenceOthersPass)
		expect(t, "reads", watched.reads.Load(), 0)
	})
}

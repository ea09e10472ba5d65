package batcher

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/record"
)

// postingSink sends each record in a request of its own before it settles, also in a trial.
type postingSink struct {
	mu sync.Mutex
	// fails decides a request by its number, counted from 1.
	fails    func(request int, offset int64) bool
	requests int
	stored   []record.RecordID
}

func (*postingSink) TrialsStore() bool { return true }

func (s *postingSink) Deliver(ctx context.Context, b record.Batch, settle func(context.Context, []record.Refusal) error) error {
	err := b.Read(ctx, func(rec *record.Record) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		if slices.Contains(s.stored, record.IDOf(rec)) {
			if b.Trial != nil {
				b.Trial.Unsent.Add(1)
			}
			return nil
		}
		s.requests++
		if s.fails(s.requests, rec.Offset) {
			return &record.UnexplainedError{Err: errors.New("500")}
		}
		s.stored = append(s.stored, record.IDOf(rec))
		return nil
	})
	if err != nil {
		return err
	}
	return settle(ctx, nil)
}

func (s *postingSink) failAt(offsets ...int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fails = func(_ int, offset int64) bool { return slices.Contains(offsets, offset) }
}

// offsets lists what the server has stored of a topic, in the order of arrival.
func (s *postingSink) offsets(topic string) (all []int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range s.stored {
		if id.Topic == topic {
			all = append(all, id.Offset)
		}
	}
	return all
}

func posting(bad ...int64) (*fakeLog, *postingSink, SinkConfig) {
	sink := new(postingSink)
	sink.failAt(bad...)
	cfg := newFakeSink().config("a")
	cfg.Sink, cfg.Guarantee, cfg.Refused = sink, AtLeastOnce, Park
	return newFakeLog("a"), sink, cfg
}

// Each topic has one partition. An outage that is shorter than RefuseAfter is as harmless as any
// outage without it.
func TestAnOutageReordersNoPartitionWhereverItEnds(t *testing.T) {
	topics := []string{"t", "u", "v"}
	for seed := range uint64(12) {
		for failures := 1; failures <= 30; failures++ {
			synctest.Test(t, func(t *testing.T) {
				random := rand.New(rand.NewPCG(seed, 0))
				l, sink, cfg := posting()
				cfg.RefuseAfter = time.Duration(seed%2) * time.Hour
				healthy := random.IntN(4)
				sink.fails = func(request int, _ int64) bool { return request > healthy && request <= healthy+failures }
				want := map[string][]int64{}
				for offset := range int64(10) {
					topic := topics[random.IntN(1+int(seed%3))]
					want[topic] = append(want[topic], offset)
					if offset == 9 || random.IntN(4) == 0 {
						l.batch(topic, offset)
					} else {
						l.accept(topic, offset)
					}
				}
				r := run(t, testConfig(cfg), l)
				defer r.end()
				pass(30 * time.Minute)
				for _, topic := range topics {
					expect(t, fmt.Sprintf("seed %d, %d failures, topic %s", seed, failures, topic), sink.offsets(topic), want[topic])
				}
				expect(t, "refused", l.refused, []string(nil))
			})
		}
	}
}

func TestAnotherPartitionShowsThatTheServerWorks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink, cfg := posting(1)
		l.batch("t", 1, 2)
		r := run(t, testConfig(cfg), l)
		defer r.end()
		pass(time.Hour)
		r.standsAt(t, 1, EvidenceUntested)
		l.batch("u", 3, 4)
		pass(time.Minute)
		r.standsAt(t, 1, EvidenceOthersPass)
		expect(t, "of its partition", sink.offsets("t"), []int64(nil))
		expect(t, "of the other", sink.offsets("u"), []int64{3})
	})
}

func TestASkipTestsTheRecordThatWasHeldBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink, cfg := posting(1, 2)
		l.batch("t", 1, 2, 3, 4)
		r := run(t, testConfig(cfg), l)
		defer r.end()
		pass(time.Minute)
		o := r.standsAt(t, 1, EvidenceUntested)
		err := r.Skip(t.Context(), "a", o)
		expect(t, fmt.Sprint("an outage in ", err), strings.Contains(fmt.Sprint(err), "which suggests an outage"), true)
		o.Evidence = EvidenceOthersFail
		r.skips(t, o)
		pass(time.Minute)
		r.skips(t, r.standsAt(t, 2, EvidenceUntested))
		expect(t, "parked", l.refused, []string{"a 1 false [1]", "a 1 false [2]"})
		expect(t, "stored", sink.offsets("t"), []int64{3, 4})
	})
}

func TestASkipAfterTheOutageParksNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink, cfg := posting(1, 2, 3)
		l.batch("t", 1, 2, 3)
		r := run(t, testConfig(cfg), l)
		defer r.end()
		pass(time.Minute)
		o := r.standsAt(t, 1, EvidenceUntested)
		sink.failAt()
		expect(t, "moved on", errors.Is(r.Skip(t.Context(), "a", o), ErrMovedOn), true)
		pass(time.Minute)
		expect(t, "parked", l.refused, []string(nil))
		expect(t, "stored", sink.offsets("t"), []int64{1, 2, 3})
	})
}

func TestRecordsOvertakeOnlyAfterRefuseAfter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink, cfg := posting(1)
		cfg.RefuseAfter = time.Hour
		l.batch("t", 1, 2, 3)
		r := run(t, testConfig(cfg), l)
		defer r.end()
		pass(59 * time.Minute)
		r.standsAt(t, 1, EvidenceUntested)
		expect(t, "the time is named", strings.Contains(r.state("a").LastError, "withheld until 2000-01-01T01:00:"), true)
		expect(t, "stored", sink.offsets("t"), []int64(nil))
		pass(time.Hour)
		r.standsAt(t, 1, EvidenceOthersPass)
		pass(5 * time.Minute)
		expect(t, "parked", l.refused, []string{"a 1 false [1]"})
		expect(t, "stored", sink.offsets("t"), []int64{2, 3})
	})
}

func TestALongOutageRefusesNothingThatWasHeldBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink, cfg := posting(2, 3, 4)
		cfg.RefuseAfter = time.Minute
		l.batch("t", 1, 2, 3, 4)
		r := run(t, testConfig(cfg), l)
		defer r.end()
		pass(time.Hour)
		r.standsAt(t, 2, EvidenceOthersFail)
		sink.failAt()
		pass(time.Minute)
		expect(t, "refused", l.refused, []string(nil))
		expect(t, "stored", sink.offsets("t"), []int64{1, 2, 3, 4})
	})
}

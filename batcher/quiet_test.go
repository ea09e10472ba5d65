package batcher

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/record"
)

// topicLog is a runLog that reports the topic of each batch. The sink "a" receives the topic "own".
type topicLog struct {
	*runLog
	topics  map[uint64]string
	letters map[uint64][]record.LetterCount

	excused   []uint64
	noExcuses bool
}

func newTopicLog() (*topicLog, *fakeSink, SinkConfig) {
	runs, sink, _ := gathering(0)
	l := &topicLog{runLog: runs, topics: map[uint64]string{}, letters: map[uint64][]record.LetterCount{}}
	cfg := sink.config("a")
	cfg.Topics, cfg.Empty = []string{"own"}, l
	return l, sink, cfg
}

// cut adds a batch for each topic, with the offsets 10n and 10n+1.
func (l *topicLog) cut(topics ...string) {
	for _, topic := range topics {
		seq := l.LastSeq() + 1
		unlock := l.lock()
		l.topics[seq] = topic
		unlock()
		l.batch(topic, 10*int64(seq), 10*int64(seq)+1)
	}
	synctest.Wait()
}

func (l *topicLog) Batch(seq uint64) (record.BatchInfo, bool) {
	info, ok := l.runLog.Batch(seq)
	defer l.lock()()
	info.Letters = l.letters[seq]
	return info, ok
}

func (l *topicLog) RangesOf(_ context.Context, info record.BatchInfo) ([]record.Range, error) {
	defer l.lock()()
	first := 10 * int64(info.ID.Seq)
	return []record.Range{{Topic: l.topics[info.ID.Seq], First: first, Last: first + 1}}, nil
}

func (l *topicLog) Excuse(_ context.Context, last uint64) (bool, error) {
	defer l.lock()()
	if !l.noExcuses {
		l.excused = append(l.excused, last)
	}
	return !l.noExcuses, nil
}

func TestEmptyBatchesDoNotReachTheSink(t *testing.T) {
	for name, change := range map[string]func(*SinkConfig){
		"plain":        func(*SinkConfig) {},
		"with a rate":  func(c *SinkConfig) { c.MaxRate = 1e12 },
		"at most once": func(c *SinkConfig) { c.Guarantee = AtMostOnce },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, sink, cfg := newTopicLog()
				change(&cfg)
				l.cut("other", "other", "other", "own", "other")
				r := run(t, testConfig(cfg), l)
				defer r.end()
				pass(time.Second)
				expect(t, "the first after an opening, and those with records", seqs(sink.took()), []uint64{1, 4})
				expect(t, "excused", l.excused, []uint64{2, 3, 5})
				expect(t, "cursor", l.cursor("a"), 6)
				expect(t, "calls of Advanced", len(sink.advanced), 2)
				expect(t, "state", r.state("a").State, StateIdle)

				pass(markInterval)
				l.cut("other", "other")
				expect(t, "the mark is refreshed", seqs(sink.took()), []uint64{1, 4, 6})
				expect(t, "cursor", l.cursor("a"), 8)
			})
		})
	}
}

func TestSomeEmptyBatchesAreDelivered(t *testing.T) {
	for name, change := range map[string]func(*topicLog, *SinkConfig){
		"the kind needs them":    func(_ *topicLog, c *SinkConfig) { c.Empty = nil },
		"an old node could lead": func(l *topicLog, _ *SinkConfig) { l.noExcuses = true },
		"a letter":               func(l *topicLog, _ *SinkConfig) { l.letters[2] = []record.LetterCount{{Sink: "a", DeadLetters: 1}} },
		"an earlier route": func(_ *topicLog, c *SinkConfig) {
			c.Routes = []Route{{Topics: []string{"other"}}, {From: 3, Topics: []string{"own"}}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, sink, cfg := newTopicLog()
				change(l, &cfg)
				l.cut("own", "other")
				r := run(t, testConfig(cfg), l)
				defer r.end()
				pass(time.Second)
				expect(t, "batches", seqs(sink.took()), []uint64{1, 2})
			})
		})
	}
}

func TestAnEmptyRunIsPassedOverAndGatheringContinues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink, cfg := newTopicLog()
		cfg.Gather = Gather{Time: time.Minute, Bytes: 1 << 20}
		l.cut("own", "other", "other")
		r := run(t, testConfig(cfg), l)
		defer r.end()
		pass(time.Minute)
		l.cut("other", "own", "other")
		pass(time.Minute)
		expect(t, "batches", seqs(sink.took()), []uint64{1, 6})
		expect(t, "runs", l.runs, [][2]uint64{{2, 3}, {4, 6}})
		expect(t, "excused", l.excused, []uint64{3})
	})
}

func TestEmptyBatchesDoNotHideAFailedDestination(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, fake, cfg := newTopicLog()
		sink := &unreachableSink{watchedSink{fakeSink: fake}}
		fake.before = func(ctx context.Context, _ int) error { return sink.Watch(ctx) }
		cfg.Sink = sink
		r := run(t, testConfig(cfg), l)
		defer r.end()
		l.cut("own")
		sink.away.Store(true)
		for range 3 * watchInterval / time.Second {
			l.cut("other")
			pass(time.Second)
		}
		if s := r.state("a"); s.State != StateRetrying || s.Lag == 0 {
			t.Fatalf("while the destination is down: %+v", s)
		}
		failedAt := l.cursor("a")
		sink.away.Store(false)
		pass(time.Minute)
		expect(t, "one delivery shows the recovery", seqs(fake.took()), []uint64{1, failedAt})
		expect(t, "lag", r.state("a").Lag, 0)
		expect(t, "that batch is excused", slices.Contains(l.excused, failedAt), false)
	})
}

package batcher

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/record"
)

// behind returns a sink that catches up in runs, and for which some batches with records wait.
func behind(batches int) (*topicLog, *fakeSink, SinkConfig) {
	l, sink, cfg := newTopicLog()
	cfg.CatchesUp = true
	l.cut(slices.Repeat([]string{"own"}, batches)...)
	return l, sink, cfg
}

func offsetsOf(tries []try) (all []int64) {
	for _, t := range tries {
		all = append(all, t.Offsets...)
	}
	return all
}

func TestABacklogIsDeliveredInRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const batches = 2*maxCatchUpBatches + 500
		l, sink, cfg := behind(batches)
		r := run(t, testConfig(cfg), l)
		defer r.end()
		synctest.Wait()
		expect(t, "deliveries", seqs(sink.took()), []uint64{1, 1 + maxCatchUpBatches, 1 + 2*maxCatchUpBatches, batches})
		expect(t, "written", r.Counts()["a"].Written, 2*batches)
		expect(t, "at the cursor, and tentative", []bool{sink.batch.AtCursor, sink.batch.Tentative}, []bool{true, true})
		l.cut("own")
		expect(t, "a single batch is tentative", sink.batch.Tentative, false)
		expect(t, "no delay and no run afterwards", []int{len(sink.took()), len(l.runs)}, []int{5, 3})
	})
}

func TestLimitsOfARunThatCatchesUp(t *testing.T) {
	singly := []uint64{1, 2, 3, 4, 5, 6, 7}
	for name, c := range map[string]struct {
		change func(*topicLog, *Config)
		want   []uint64
	}{
		"none":             {func(*topicLog, *Config) {}, []uint64{1, 7}},
		"batch.maxRecords": {func(_ *topicLog, c *Config) { c.MaxRecords = 5 }, []uint64{1, 3, 5, 7}},
		"batch.maxBytes":   {func(_ *topicLog, c *Config) { c.MaxBytes = 40 }, []uint64{1, 4, 7}},
		"set back":         {func(_ *topicLog, c *Config) { c.Sinks[0].Gather.Reached = func() uint64 { return 4 } }, []uint64{1, 2, 3, 4, 7}},
		"turned off":       {func(_ *topicLog, c *Config) { c.Sinks[0].CatchesUp = false }, singly},
		"at most once":     {func(_ *topicLog, c *Config) { c.Sinks[0].Guarantee = AtMostOnce }, singly},
		"a rate":           {func(_ *topicLog, c *Config) { c.Sinks[0].MaxRate = 1e12 }, singly},
		"an old node":      {func(l *topicLog, _ *Config) { l.tooNew = record.ErrTooNew }, singly},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, sink, sinkConfig := behind(7)
				cfg := testConfig(sinkConfig)
				c.change(l, &cfg)
				r := run(t, cfg, l)
				defer r.end()
				pass(time.Second)
				expect(t, "deliveries", seqs(sink.took()), c.want)
			})
		})
	}
}

func TestARefusedRecordInABacklog(t *testing.T) {
	const batches, bad = 40, 30
	for _, policy := range []Policy{Block, Park} {
		t.Run(string(policy), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, sink, cfg := behind(batches)
				cfg.Refused = policy
				sink.refuse = func(rec *record.Record) string { return map[int64]string{10 * bad: "bad"}[rec.Offset] }
				r := run(t, testConfig(cfg), l)
				defer r.end()
				synctest.Wait()
				if policy == Park {
					expect(t, "deliveries", seqs(sink.took()), []uint64{1, batches})
					expect(t, "the refusal belongs to its batch", len(l.out[bad]), 1)
					return
				}
				s := r.state("a")
				expect(t, "state", s.State, StateBlocked)
				expect(t, "all earlier batches are delivered", s.Cursor.Seq, bad)
				expect(t, "only that batch has failed", s.Retries, 1)
				sink.accepting()
				pass(DefaultBlockedRetry)
				offsets := offsetsOf(sink.took())
				expect(t, "in order", slices.IsSorted(offsets), true)
				expect(t, "each record once", []int{len(offsets), len(slices.Compact(offsets))}, []int{2 * batches, 2 * batches})
			})
		})
	}
}

func TestARunIsFixedOnlyWhenItSettles(t *testing.T) {
	secondFails := func(_ context.Context, n int) error { return map[int]error{2: errors.New("lost")}[n] }
	for name, c := range map[string]struct {
		fail func(*fakeSink)
		want []uint64
	}{
		"before settle, the next run is shorter": {func(s *fakeSink) { s.before = secondFails }, []uint64{1, 2, 6, 9}},
		"after settle, the same run is repeated": {func(s *fakeSink) { s.write = secondFails }, []uint64{1, 9}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, sink, cfg := behind(9)
				c.fail(sink)
				r := run(t, testConfig(cfg), l)
				defer r.end()
				pass(time.Minute)
				expect(t, "deliveries", seqs(sink.took()), c.want)
				expect(t, "records", len(offsetsOf(sink.took())), 18)
			})
		})
	}
}

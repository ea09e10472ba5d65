package batcher

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/base/budget"
	"forebay/internal/base/retry"
	"forebay/internal/record"
)

const largeBlock = 60 << 20

// sizedLog says that some batches have a large block.
type sizedLog struct {
	Log
	large []uint64
}

func (l sizedLog) LargestBlock(_ context.Context, seq uint64, _ string, _ func(string) bool) int64 {
	if slices.Contains(l.large, seq) {
		return largeBlock
	}
	return 0
}

// roomFor returns a Queue for that many large deliveries, however slow they are.
func roomFor(deliveries int64) *budget.Queue {
	bytes := deliveries * record.DeliveryMemory(largeBlock)
	return budget.NewQueue(bytes, bytes)
}

// occupy reserves the memory of one large delivery, as another lane would.
func occupy(q *budget.Queue) *budget.Reservation {
	return q.TryReserve(record.DeliveryMemory(largeBlock))
}

func runWithin(t *testing.T, q *budget.Queue, cfg Config, log Log) *bench {
	t.Helper()
	return runIn(q.Attach(t.Context()), t, cfg, log)
}

// crowd counts the deliveries that run at one time.
type crowd struct {
	mu        sync.Mutex
	now, most int
}

// write takes 20 s, so that the last of several sinks waits much longer than its timeout.
func (c *crowd) write(ctx context.Context, _ int) error {
	c.add(1)
	defer c.add(-1)
	return retry.Sleep(ctx, 20*time.Second)
}

func (c *crowd) add(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now += n
	c.most = max(c.most, c.now)
}

func TestSinksAndLanesTakeTurnsWithALargeRecord(t *testing.T) {
	for name, change := range map[string]func(*SinkConfig){
		"one batch at a time": func(*SinkConfig) {},
		"open batches":        func(c *SinkConfig) { c.OpenBatches = true },
		"a window":            func(c *SinkConfig) { c.Concurrency = 3 },
		"a rate":              func(c *SinkConfig) { c.MaxRate, c.Topics = 100, []string{"t"} },
		"at most once":        func(c *SinkConfig) { c.Guarantee = AtMostOnce },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var (
					q, busy = roomFor(1), &crowd{}
					names   = []string{"a", "b", "c"}
					all     []*fakeSink
				)
				for range 2 {
					var configs []SinkConfig
					for _, name := range names {
						sink := newFakeSink()
						sink.write = busy.write
						cfg := sink.config(name)
						change(&cfg)
						all, configs = append(all, sink), append(configs, cfg)
					}
					l := newFakeLog(names...)
					l.accept("t", 1)
					defer runWithin(t, q, testConfig(configs...), sizedLog{l, []uint64{1}}).end()
				}
				pass(time.Hour)
				expect(t, "deliveries at one time", busy.most, 1)
				expect(t, "reserved at the end", q.Reserved(), 0)
				for i, sink := range all {
					expect(t, fmt.Sprint("attempts of sink ", i), len(sink.tried()), 1)
					expect(t, fmt.Sprint("batches of sink ", i), len(sink.took()), 1)
				}
			})
		})
	}
}

func TestOnlyALargeBatchWaitsAndItsSinkIsNotCalledMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, l, sink := roomFor(1), backlog(2, 1), newFakeSink()
		other := occupy(q)
		sink.advance = func(_, _ record.BatchID) error {
			if len(sink.took()) == 2 {
				expect(t, "reserved during Advanced", q.Reserved(), 0)
			}
			return nil
		}
		r := runWithin(t, q, testConfig(sink.config("a")), sizedLog{l, []uint64{2}})
		pass(time.Hour)
		expect(t, "attempts", len(sink.tried()), 1)
		expect(t, "state", r.state("a").State, StateDelivering)
		expect(t, "failures", r.state("a").Retries, 0)
		expect(t, "notice", slices.Contains(r.Notices("a"), noticeWaitsForMemory), true)
		other.Release()
		synctest.Wait()
		expect(t, "cursor", l.cursor("a"), 3)
		expect(t, "notices", len(r.Notices("a")), 0)
		r.end()
	})
}

func TestAWaitForMemoryEndsWithoutAFailure(t *testing.T) {
	for _, open := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			q, l, sink := roomFor(1), newFakeLog("a"), newFakeSink()
			other := occupy(q)
			cfg := sink.config("a")
			cfg.OpenBatches = open
			l.accept("t", 1)
			r := runWithin(t, q, testConfig(cfg), sizedLog{l, []uint64{1}})
			pass(time.Minute)
			l.set("a", func(s *record.SinkState) { s.Paused = true })
			synctest.Wait()
			expect(t, "state", r.state("a").State, StatePaused)
			expect(t, "error", r.state("a").LastError, "")
			l.set("a", func(s *record.SinkState) { s.Paused = false })
			pass(time.Minute)
			r.end()
			other.Release()
			expect(t, "reserved", q.Reserved(), 0)
			expect(t, "batches", len(sink.took()), 0)
		})
	}
}

func TestADeadSinkDelaysAnother(t *testing.T) {
	need := record.DeliveryMemory(largeBlock)
	for name, tt := range map[string]struct {
		ceiling int64
		delay   time.Duration
	}{
		"briefly, if the machine has memory for both": {2 * need, budget.Patience},
		"for one timeout otherwise":                   {need, 30 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				q, dead, healthy := budget.NewQueue(need, tt.ceiling), newFakeSink(), newFakeSink()
				dead.before = func(ctx context.Context, _ int) error { return retry.Sleep(ctx, time.Hour) }
				defer runWithin(t, q, testConfig(dead.config("a")), sizedLog{backlog(1, 1), []uint64{1}}).end()
				defer runWithin(t, q, testConfig(healthy.config("a")), sizedLog{backlog(1, 1), []uint64{1}}).end()
				pass(time.Minute)
				expect(t, "delivered at", healthy.took()[0].At, tt.delay)
			})
		})
	}
}

func TestAWindowOverlapsOnlyTheLargeBatchesThatFit(t *testing.T) {
	for _, fitting := range []int{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			q, sink := roomFor(int64(fitting)), newOverlapper(t)
			sink.prepare = at(2, 1, failsAfter(time.Second, errDown), taking(2*time.Second))
			r := runWithin(t, q, testConfig(sink.config(4)), sizedLog{backlog(5, 1), []uint64{1, 2, 3, 4, 5}})
			pass(time.Minute)
			r.end()
			expect(t, "batches", len(sink.took()), 5)
			expect(t, "attempts at one time", sink.most, fitting)
			expect(t, "reserved", q.Reserved(), 0)
		})
	}
}

func TestSpeculationNeedsFreeMemory(t *testing.T) {
	for _, fitting := range []int{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			q, sink := roomFor(int64(fitting)), newOverlapper(t)
			sink.prepare = at(2, 1, taking(20*time.Second), taking(time.Second))
			cfg := sink.config(1)
			cfg.Speculation = Speculation{Enabled: true, Interval: time.Second, Multiplier: 2}
			r := runWithin(t, q, testConfig(cfg), sizedLog{backlog(2, 1), []uint64{2}})
			pass(time.Minute)
			r.end()
			expect(t, "batches", len(sink.took()), 2)
			expect(t, "attempts at one time", sink.most, fitting)
			expect(t, "reserved", q.Reserved(), 0)
		})
	}
}

func TestARunWaitsForALargeRecordInAnyOfItsBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type sizedRunLog struct {
			sizedLog
			RunLog
		}
		q, sink := roomFor(1), newFakeSink()
		l := &runLog{fakeLog: newFakeLog("a"), runs: [][2]uint64{{1, 3}}}
		l.add(3)
		other := occupy(q)
		r := runWithin(t, q, testConfig(sink.config("a")), sizedRunLog{sizedLog{l, []uint64{2}}, l})
		expect(t, "attempts", len(sink.tried()), 0)
		other.Release()
		synctest.Wait()
		expect(t, "cursor", l.cursor("a"), 4)
		r.end()
	})
}

func TestTheSearchForAPoisonRecordReservesMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := roomFor(1)
		l, _, cfg := choking(Park, 2)
		l.batch("t", 1, 2, 3)
		l.onRead = func() { expect(t, "reserved during a read", q.Reserved(), record.DeliveryMemory(largeBlock)) }
		r := runWithin(t, q, testConfig(cfg), sizedLog{l, []uint64{1}})
		pass(time.Minute)
		expect(t, "a record is named", r.state("a").Obstacle != nil, true)
		r.end()
		expect(t, "reserved", q.Reserved(), 0)
	})
}

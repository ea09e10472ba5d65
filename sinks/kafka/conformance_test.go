package kafka

import (
	"context"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sinktest"
)

func TestConformance(t *testing.T) {
	onBoth(t, func(t *testing.T, c *cluster) {
		sinktest.Run(t, func(t testing.TB) *sinktest.Harness { return c.harness(t, newName()) })
	})
}

// harness leaves it to the sink to make the topic.
func (c *cluster) harness(_ testing.TB, topic string) *sinktest.Harness {
	var armed atomic.Pointer[sinktest.Fault]
	var memory uint64
	if c.fake != nil {
		memory = 96 << 20 // the broker's requests and its log lie in the same heap
	}
	return &sinktest.Harness{
		Kind: Kind(), Variants: 2, Fences: true, MemoryBytes: memory, Poison: c.poison(),
		Make: func(t testing.TB, variant int) sinks.Sink {
			cfg := c.settings(topic)
			cfg.Create, cfg.Partitions, cfg.OriginHeaders = true, 1, true
			var columns []string
			if variant == 1 {
				cfg.Compression, columns = "zstd", []string{"key", "key"}
			}
			s := made(t, cfg, columns...)
			s.before = faulty(&armed)
			return s
		},
		Read: func(t testing.TB) []sinktest.Seen {
			var seen sinktest.Seen
			for _, r := range c.committed(t, topic) {
				seen.Records = append(seen.Records, original(t, r))
			}
			return []sinktest.Seen{seen}
		},
		Leftovers: func(t testing.TB) []string { c.awaitNoTransaction(t, topic); return nil },
		Points:    []sinktest.Point{{Name: "produce"}, {Name: "mark"}, {Name: "commit"}, {Name: "confirm", Durable: true}},
		Inject:    armed.Store,
		Refused:   func(r *record.Record) { r.Timestamp = -7 },
		Takes: func(r *record.Record) bool {
			fits := c.real != nil || r.Size() < defaultMaxBytes // the real broker allows 64 MiB
			return fits && r.Timestamp >= -1 && r.Timestamp <= maxTimestamp
		},
		Copy: func(t testing.TB) func(testing.TB) {
			restore := c.backUp(t, topic)
			return func(t testing.TB) { c.deleteTopic(t, topic); restore(t) }
		},
		TakeAway: func(t testing.TB) func(testing.TB) {
			restore := c.backUp(t, topic)
			c.deleteTopic(t, topic)
			return func(t testing.TB) {
				if c.partitions(t, topic) != 0 {
					t.Fatal("the sink has made the topic again")
				}
				restore(t)
			}
		},
	}
}

// poison marks a record by its timestamp, which compression does not hide. Only the broker in this
// process can be made to fail on it.
func (c *cluster) poison() func(testing.TB, *record.Record) {
	if c.fake == nil {
		return nil
	}
	const poisoned = 1_700_000_777_777
	carriesIt := func(req kmsg.Request) bool {
		var batch kmsg.RecordBatch
		err := batch.ReadFrom(req.(*kmsg.ProduceRequest).Topics[0].Partitions[0].Records)
		return err == nil && batch.MaxTimestamp == poisoned
	}
	return func(_ testing.TB, r *record.Record) {
		r.Timestamp = poisoned
		c.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.UnknownServerError, Count: -1, When: carriesIt})
	}
}

// faulty returns the hook of one sink value.
func faulty(armed *atomic.Pointer[sinktest.Fault]) func(context.Context, string) error {
	crashed := false
	return func(ctx context.Context, step string) error {
		if crashed {
			return sinktest.ErrCrashed
		}
		f := armed.Load()
		if f == nil || f.Point != step {
			return nil
		}
		armed.Store(nil)
		close(f.Reached)
		switch f.Kind {
		case sinktest.Crash:
			crashed = true
			return sinktest.ErrCrashed
		case sinktest.Hang:
			select {
			case <-ctx.Done():
			case <-f.Release:
			}
		}
		return sinktest.ErrInjected
	}
}

// backUp copies a topic and its mark. restore recreates the topic from that copy.
func (c *cluster) backUp(t testing.TB, topic string) (restore func(testing.TB)) {
	records := c.committed(t, topic)
	offset, _ := c.offset(t, topic)
	return func(t testing.TB) {
		c.makeTopic(t, topic, 1)
		check(t, c.newClient(t).ProduceSync(t.Context(), records...).FirstErr())
		c.setOffset(t, offset)
	}
}

// original rebuilds a record from a message with origin headers.
func original(t testing.TB, r *kgo.Record) record.Record {
	own, origin := r.Headers[:len(r.Headers)-3], r.Headers[len(r.Headers)-3:]
	number := func(h kgo.RecordHeader) int64 {
		n, err := strconv.ParseInt(string(h.Value), 10, 64)
		check(t, err)
		return n
	}
	rec := record.Record{
		Topic: string(origin[0].Value), Partition: int32(number(origin[1])), Offset: number(origin[2]),
		Timestamp: r.Timestamp.UnixMilli(), Key: r.Key, Value: r.Value,
	}
	for _, h := range own {
		rec.Headers = append(rec.Headers, record.Header{Key: []byte(h.Key), Value: h.Value})
	}
	return rec
}

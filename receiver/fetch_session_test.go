package receiver

import (
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// onFetch shows each fetch to see, which may change it. An error breaks the connection.
func (b *broker) onFetch(see func(*kmsg.FetchRequest) error) {
	b.k.ControlKey(int16(kmsg.Fetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
		b.k.KeepControl()
		err := see(req.(*kmsg.FetchRequest))
		return nil, err, err != nil
	})
}

func TestIdlePartitionsAreNotNamedButStayAnswered(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"2.7.0", defaultKafkaVersion} { // by name, and by id
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			b, l := newBroker(t, 20, "a"), newMemLog(t)
			var bare atomic.Int64
			b.onFetch(func(req *kmsg.FetchRequest) error {
				req.MaxWaitMillis = 10
				if len(req.Topics) == 0 {
					bare.Add(1)
				}
				return nil
			})
			cfg := b.config("a")
			cfg.KafkaVersion = version
			r := start(t, cfg, l)
			poll(t, "fetches that name nothing", bare.Load, func(n int64) bool { return n > 2 })
			_, s := r.current()
			f, since := s.intake.feeds[7], time.Now()
			poll(t, "an answer", func() time.Time { f.mu.Lock(); defer f.mu.Unlock(); return f.answered }, since.Before)
			queries := b.countRequests(kmsg.ListOffsets)
			poll(t, "ends without a query", func() bool {
				before := queries.Load()
				ends, _ := queryEnds(t.Context(), s.kafka, s, []key{f.key})
				return len(ends) > 0 && queries.Load() == before
			}, func(is bool) bool { return is })
			b.produce(numbered("a", 20, 0, 40)...)
			l.await("the records", func() bool { return l.total() == 40 })
			onceInOrder(t, l, "a", 40)
		})
	}
}

func TestReadingOutlastsItsFetchSession(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		epoch int32 // of the requests that are hit
		hit   func(*kmsg.FetchRequest)
		err   error
	}{
		"evicted":       {epoch: 2, hit: func(req *kmsg.FetchRequest) { req.SessionID += 1000 }},
		"wrong epoch":   {epoch: 2, hit: func(req *kmsg.FetchRequest) { req.SessionEpoch++ }},
		"no slots":      {epoch: 0, hit: func(req *kmsg.FetchRequest) { req.SessionEpoch = -1 }},
		"lost response": {epoch: 3, hit: func(*kmsg.FetchRequest) {}, err: io.EOF},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, l := newBroker(t, 4, "a"), newMemLog(t)
			var hits atomic.Int64
			b.onFetch(func(req *kmsg.FetchRequest) error {
				req.MaxWaitMillis = 10
				if req.SessionEpoch != c.epoch {
					return nil
				}
				hits.Add(1)
				c.hit(req)
				return c.err
			})
			r := start(t, b.config("a"), l)
			for i := range 3 {
				before := hits.Load()
				poll(t, "the fault", hits.Load, func(n int64) bool { return n > before })
				b.produce(numbered("a", 4, 3*i, 3)...)
				l.await("the records", func() bool { return l.total() == 3*i+3 })
			}
			onceInOrder(t, l, "a", 9)
			if n := testutil.ToFloat64(r.metrics.errors); c.err == nil && n != 0 {
				t.Errorf("%v errors", n)
			}
		})
	}
}

// A slow machine only makes the requests rarer.
func TestACapCausesNoStreamOfEmptyFetches(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		backlogs int
		caps     Limits
	}{
		"records":     {1, Limits{Records: 5}},
		"bytes":       {1, Limits{Bytes: 500}},
		"full budget": {30, Limits{Records: 5}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, l := newBacklogs(t, c.backlogs, 9000, kgo.CodecNone), newMemLog(t)
			b.grow(0, c.backlogs-1, endless)
			cfg := b.config("a")
			cfg.MaxRate, cfg.MaxBytesRate = c.caps.Records, c.caps.Bytes
			start(t, cfg, l).awaitStatus("the cap", func(s Status) bool { return s.HeldBy != "" })
			began, before := time.Now(), b.shortAndEmpty.Load()
			l.mu.Lock()
			want := l.total() + 5
			l.mu.Unlock()
			l.await("a second of records", func() bool { return l.total() >= want })
			if n, most := b.shortAndEmpty.Load()-before, 2+int64(time.Since(began)/longPoll); n > most {
				t.Errorf("%d short polls came back empty, want at most %d", n, most)
			}
		})
	}
}

package receiver

import (
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/test/fakekafka"
)

// racks reads one partition. Broker 0 leads it, and always names broker 1.
type racks struct {
	*broker
	log  *memLog
	r    *running
	sent int
}

func newRacks(t *testing.T, wait, refresh time.Duration) *racks {
	t.Helper()
	x := &racks{broker: newBroker(t, 1, "a"), log: newMemLog(t)}
	if _, _, err := x.k.AddNode(1, 0); err != nil {
		t.Fatal(err)
	}
	if err := x.k.MoveTopicPartition("a", 0, 0); err != nil {
		t.Fatal(err)
	}
	x.k.SetFollowers("a", 0, []int32{1})
	fakekafka.PreferFollower(x.k, "near", 1)
	cfg := x.config("a")
	cfg.Rack, cfg.OffsetOutOfRange, cfg.MetadataRefresh = "near", Latest, refresh
	r, err := New(cfg, x.log)
	if err != nil {
		t.Fatal(err)
	}
	r.followerWait = wait
	x.r = serve(t, r)
	x.awaitFollower()
	return x
}

// pass produces a record and waits for it.
func (x *racks) pass() {
	x.produce(numbered("a", 1, x.sent, 1)...)
	x.sent++
	x.log.await("the record", func() bool { return x.log.total() >= x.sent })
}

// awaitFollower passes records until the follower has sent some.
func (x *racks) awaitFollower() {
	before := testutil.ToFloat64(x.r.metrics.followerBytes)
	poll(x.t, "records from the follower", func() float64 {
		x.pass()
		return testutil.ToFloat64(x.r.metrics.followerBytes)
	}, func(n float64) bool { return n > before })
}

// spoil returns when fill has answered for the follower. With nil, its connections break.
func (x *racks) spoil(fill func(int64, *fetched)) (heal func()) {
	var healed, asked atomic.Bool
	x.k.ControlKey(int16(kmsg.Fetch), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		x.k.KeepControl()
		if healed.Load() || x.k.CurrentNode() != 1 {
			return nil, nil, false
		}
		asked.Store(true)
		if fill == nil {
			return nil, io.EOF, true
		}
		time.Sleep(2 * time.Millisecond) // the broker's latency
		return fakekafka.AnswerFetch(kreq.(*kmsg.FetchRequest), fill), nil, true
	})
	poll(x.t, "a fetch at the follower", asked.Load, func(is bool) bool { return is })
	return func() { healed.Store(true) }
}

func TestAFollowerThatFailsCostsNothing(t *testing.T) {
	t.Parallel()
	refuse := func(err *kerr.Error) func(int64, *fetched) {
		return func(_ int64, part *fetched) { part.ErrorCode = err.Code }
	}
	for name, fill := range map[string]func(int64, *fetched){
		"dead":          nil,
		"out of range":  refuse(kerr.OffsetOutOfRange),
		"another topic": refuse(kerr.InconsistentTopicID),
		"cut off":       func(at int64, part *fetched) { part.HighWatermark = at },
		"sends nothing": func(at int64, part *fetched) { part.HighWatermark = at + 100 },
		"damaged": func(at int64, part *fetched) {
			part.HighWatermark, part.RecordBatches = at+1, plainBatch(1, 10)
			renumber(part.RecordBatches, at)
			part.RecordBatches[len(part.RecordBatches)-2]++
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := newRacks(t, 50*time.Millisecond, time.Hour)
			heal := x.spoil(fill)
			x.pass()
			heal()
			x.awaitFollower()
			onceInOrder(t, x.log, "a", x.sent)
			m, notes := x.r.metrics, x.r.Status().Notes
			sessions, faults := testutil.ToFloat64(m.sessions), testutil.ToFloat64(m.errors)+testutil.ToFloat64(m.unkeepable)
			if sessions != 1 || faults != 0 || len(notes) != 0 {
				t.Errorf("%v sessions, %v errors and blockages, notes %v", sessions, faults, notes)
			}
		})
	}
}

func TestALaggingFollowerHidesNoLag(t *testing.T) {
	t.Parallel()
	x := newRacks(t, time.Hour, 50*time.Millisecond)
	x.spoil(func(at int64, part *fetched) { part.HighWatermark = at })
	x.produce(numbered("a", 1, x.sent, 7)...)
	x.r.awaitStatus("the lag", func(s Status) bool { p := s.partition("a", 0); return p.End-p.Next == 7 })
}

// The follower comes back on a new connection, which makes a comparison due.
func TestOnlyTheLeaderIsCompared(t *testing.T) {
	t.Parallel()
	x := newRacks(t, 50*time.Millisecond, 50*time.Millisecond)
	heal, end := x.spoil(nil), int64(x.sent)
	heal()
	x.spoil(func(at int64, part *fetched) {
		part.HighWatermark = end
		if at < end {
			t.Errorf("the follower is asked for offset %d, which was read", at)
		}
	})
	x.pass()
	onceInOrder(t, x.log, "a", x.sent)
}

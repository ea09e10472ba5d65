package receiver

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/record"
)

// hideLeaders makes the metadata name a leader for partition 0 only, until show is called.
func (b *broker) hideLeaders() (show func()) {
	b.t.Helper()
	metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(b.t.Context(), b.cl)
	if err != nil {
		b.t.Fatal(err)
	}
	for i := range metadata.Topics[0].Partitions {
		if p := &metadata.Topics[0].Partitions[i]; p.Partition != 0 {
			p.Leader, p.ErrorCode, p.ISR = -1, kerr.LeaderNotAvailable.Code, nil
		}
	}
	var shown atomic.Bool
	b.k.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
		if shown.Load() {
			return nil, nil, false
		}
		b.k.KeepControl()
		answer := *metadata
		answer.Version = req.GetVersion()
		return &answer, nil, true
	})
	return func() { shown.Store(true) }
}

// countRequests counts the requests of the given kinds. It misses requests that an earlier kfake
// control function answers.
func (b *broker) countRequests(kinds ...kmsg.Key) *atomic.Int64 {
	var n atomic.Int64
	for _, kind := range kinds {
		b.k.ControlKey(int16(kind), func(kmsg.Request) (kmsg.Response, error, bool) {
			n.Add(1)
			return nil, nil, false
		})
	}
	return &n
}

// TestAStartWhileTheMetadataNamesNoLeader: the other partition is read meanwhile. Kafka has
// offsets 30 to 49 of the one without a leader.
func TestAStartWhileTheMetadataNamesNoLeader(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		read  int64 // the log's offset of both partitions; -1 if it does not know them
		first int64
	}{
		"the first start": {-1, 30},
		"a later start":   {40, 40},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, l := newBroker(t, 2, "a"), newMemLog(t)
			b.produce(numbered("a", 2, 0, 100)...)
			if err := b.k.DeleteRecords("a", 1, 30); err != nil {
				t.Fatal(err)
			}
			if c.read >= 0 {
				epochs := []record.Epoch{{Epoch: 0, From: 0}}
				l.hasRead(b, 0, c.read, epochs)
				l.hasRead(b, 1, c.read, epochs)
				b.commit("g", "a", 1, 35) // the group lags behind the log
			}
			show := b.hideLeaders()
			r := start(t, b.config("a"), l)
			l.await("the partition with a leader", func() bool { return l.positions[partKey("a", 0)].Next == 50 })
			s := r.awaitPartition("a", 1, StateNoLeader, "has no leader", -1)
			if p := s.partition("a", 1); p.Next != c.read {
				t.Errorf("without a leader: %+v", p)
			}
			show()
			l.await("the other one", func() bool { return l.positions[partKey("a", 1)].Next == 50 })
			r.awaitPartition("a", 1, StateConsuming, "", 50)
			if recs := recordsOf(l, "a", 1); len(recs) != int(50-c.first) || recs[0].Offset != c.first {
				t.Errorf("got %d records, want offsets %d to 49", len(recs), c.first)
			}
			onceInOrder(t, l, "a", int(50-max(0, c.read)+50-c.first))
			l.set(func() {
				if len(l.advances) > 0 || len(l.rewinds) > 0 {
					t.Errorf("gaps %+v, rewinds %+v", l.advances, l.rewinds)
				}
			})
		})
	}
}

// TestPartitionsWithoutLeaderCostNoQueryEach: a start makes far fewer queries than there are
// leaderless partitions.
func TestPartitionsWithoutLeaderCostNoQueryEach(t *testing.T) {
	t.Parallel()
	const leaderless = 60
	for name, c := range map[string]struct {
		startFrom string
		later     bool
	}{
		"the first start":              {Earliest, false},
		"the first start, from latest": {Latest, false},
		"a later start":                {Earliest, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, l := newBroker(t, 1+leaderless, "a"), newMemLog(t)
			b.produce(numbered("a", 1+leaderless, 0, 1+leaderless)...)
			if c.later {
				for p := range int32(1 + leaderless) {
					l.hasRead(b, p, 1, []record.Epoch{{Epoch: 0, From: 0}})
				}
			}
			// A producer that knows the topic asks for its missing leaders every 10 ms.
			b.cl.PurgeTopicsFromClient("a")
			queries := b.countRequests(kmsg.Metadata, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch, kmsg.OffsetFetch, kmsg.JoinGroup)
			b.hideLeaders()
			cfg := b.config("a")
			cfg.StartFrom = c.startFrom
			cfg.MetadataRefresh = time.Hour // so the count does not grow with time
			r := start(t, cfg, l)
			r.awaitPartition("a", 0, StateConsuming, "", 1)
			b.write("a", 0, plainBatch(1, 10))
			l.await("the partition with a leader", func() bool { return l.positions[partKey("a", 0)].Next == 2 })
			if n := queries.Load(); n > leaderless/2 {
				t.Errorf("%d queries for %d partitions without a leader", n, leaderless)
			}
			for _, p := range r.Status().Partitions[1:] {
				if p.State != StateNoLeader {
					t.Errorf("status %+v", p)
				}
			}
		})
	}
}

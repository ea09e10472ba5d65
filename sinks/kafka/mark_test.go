package kafka

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/record"
	"forebay/internal/test/realkafka"
	"forebay/sinks"
	"forebay/sinks/sinktest"
)

func TestTheFormatOfTheMark(t *testing.T) {
	onBoth(t, func(t *testing.T, c *cluster) {
		topic := c.makeTopic(t, newName(), 1)
		s := made(t, c.settings(topic))
		check(t, s.Open(t.Context(), sinktest.Identity(3, 42)))
		deliver(t, s, 42, sinktest.Records(0, 3))
		const want = `{"format":1,"gateway":"gw","logId":"log-a","sink":"pages","generation":0,"term":3,"cursor":42}`
		if o, _ := c.offset(t, topic); o.At != 42 || o.Metadata != want {
			t.Errorf("the mark is %d %s, want 42 %s", o.At, o.Metadata, want)
		}
		for metadata, words := range map[string]string{"": "not written by a Forebay sink", `{"format":2}`: "format 2"} {
			c.setOffset(t, kadm.Offset{Topic: topic, At: 7, LeaderEpoch: -1, Metadata: metadata})
			err := made(t, c.settings(topic)).Open(t.Context(), sinktest.Identity(4, 43))
			if !sinks.IsPermanent(err) || !strings.Contains(err.Error(), words) {
				t.Errorf("metadata %q: got %v, want a permanent error with %q", metadata, err, words)
			}
			if o, _ := c.offset(t, topic); o.At != 7 {
				t.Errorf("metadata %q: the offset was changed to %d", metadata, o.At)
			}
		}
	})
}

func TestAnOldMarkIsRenewed(t *testing.T) {
	c := fakeCluster(t)
	s := opened(t, made(t, c.settings(c.makeTopic(t, newName(), 1))))
	commits := 0
	s.before = func(_ context.Context, step string) error {
		if step == "commit" {
			commits++
		}
		return nil
	}
	s.renewed = time.Now().Add(time.Hour)
	check(t, s.Watch(t.Context()))
	if commits != 0 {
		t.Error("an idle sink wrote a fresh mark again")
	}
	s.renewed = time.Now().Add(-renewInterval)
	check(t, s.Watch(t.Context()))
	if commits != 1 {
		t.Error("an idle sink did not renew its mark")
	}
	for range 2 {
		s.renewed = time.Now().Add(-renewInterval)
		temporary(t, s.Deliver(t.Context(), sinktest.NewBatch(1, 1, nil), func(context.Context, []record.Refusal) error {
			return errors.New("blocked")
		}))
	}
	if commits != 2 {
		t.Error("a sink that keeps failing did not renew its mark")
	}
}

func TestAnAbsentMarkStopsAndAsks(t *testing.T) {
	onBoth(t, func(t *testing.T, c *cluster) {
		topic, one, two := c.makeTopic(t, newName(), 1), sinktest.Records(0, 5), sinktest.Records(5, 5)
		s := opened(t, made(t, c.settings(topic)))
		deliver(t, s, 1, one)
		_, err := c.admin.DeleteGroup(t.Context(), s.group())
		check(t, err)
		temporary(t, s.Deliver(t.Context(), sinktest.NewBatch(1, 1, one), sinktest.Accept))
		check(t, s.Close())
		id := deliveredBelow(1, 2)
		if err := s.Open(t.Context(), id); !errors.Is(err, sinks.ErrAbsent) || !strings.Contains(err.Error(), id.AcceptCommand()) {
			t.Fatalf("got %v, want ErrAbsent with the command that goes on", err)
		}
		id.Accepted = true
		check(t, s.Open(t.Context(), id))
		deliver(t, s, 2, two)
		c.holds(t, topic, one, two)
	})
}

func TestADeletedTopicIsNotMadeAgainWhileItsMarkLingers(t *testing.T) {
	c := fakeCluster(t)
	cfg := c.settings(newName())
	cfg.Create = true
	deliver(t, opened(t, made(t, cfg)), 1, sinktest.Records(0, 5))
	c.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata}, Topic: cfg.Topic, Err: kerr.UnknownTopicOrPartition, Count: -1})
	if err := made(t, cfg).Open(t.Context(), deliveredBelow(2, 2)); !errors.Is(err, sinks.ErrAbsent) {
		t.Errorf("got %v, want %v", err, sinks.ErrAbsent)
	}
}

// Kafka forgets the mark of a stopped sink, and keeps that of an idle one.
func TestKafkaKeepsTheMarkOfAnIdleSink(t *testing.T) {
	if os.Getenv("FOREBAY_SOAK") == "" {
		t.Skip("takes more than a minute; run it with FOREBAY_SOAK=1")
	}
	c := connected(t, realkafka.Start(t, realkafka.Options{
		Set: []string{"offsets.retention.minutes=1", "offsets.retention.check.interval.ms=500"},
	}), nil)
	idle := opened(t, made(t, c.settings(c.makeTopic(t, "idle", 1))))
	stopped := opened(t, made(t, c.settings(c.makeTopic(t, "stopped", 1))))
	deliver(t, idle, 1, sinktest.Records(0, 5))
	deliver(t, stopped, 1, sinktest.Records(0, 5))
	check(t, stopped.Close())
	retried(t, "the end of the stopped sink's mark", func() error {
		check(t, idle.Watch(t.Context()))
		if _, there := c.offset(t, "stopped"); there {
			return errors.New("it is still there")
		}
		return nil
	})
	check(t, idle.Watch(t.Context()))
	if err := stopped.Open(t.Context(), deliveredBelow(2, 2)); !errors.Is(err, sinks.ErrAbsent) {
		t.Errorf("got %v, want %v", err, sinks.ErrAbsent)
	}
}

func TestALogThatLostItsDonesIsRefused(t *testing.T) {
	c := fakeCluster(t)
	cfg := c.settings(c.makeTopic(t, newName(), 1))
	s := opened(t, made(t, cfg))
	for seq := uint64(1); seq <= 3; seq++ {
		deliver(t, s, seq, nil)
		check(t, s.Advanced(t.Context(), record.BatchID{Seq: seq + 1}, record.BatchID{Seq: 1}))
	}
	if err := made(t, cfg).Open(t.Context(), sinktest.Identity(2, 2)); !errors.Is(err, sinks.ErrAhead) {
		t.Errorf("got %v, want %v", err, sinks.ErrAhead)
	}
}

func TestOwnersOfOneTopic(t *testing.T) {
	c := fakeCluster(t)
	topic, one, two := c.makeTopic(t, newName(), 1), sinktest.Records(0, 5), sinktest.Records(5, 5)
	first := opened(t, made(t, c.settings(topic)))
	stranger := sinktest.Identity(1, 1)
	stranger.Gateway, stranger.Lane = "other", 1
	if err := made(t, c.settings(topic)).Open(t.Context(), stranger); !errors.Is(err, sinks.ErrForeign) {
		t.Errorf("a stranger's lane 1 got %v, want %v", err, sinks.ErrForeign)
	}
	cfg := c.settings(topic)
	cfg.Group = "second"
	second := opened(t, made(t, cfg))
	if first.Destination() == second.Destination() {
		t.Errorf("two groups have the one destination %s", first.Destination())
	}
	deliver(t, first, 1, one)
	deliver(t, second, 1, two)
	c.holds(t, topic, one, two)

	moved := sinktest.Identity(1, 1)
	moved.Lane, moved.Generation = 1, 4
	check(t, made(t, c.settings(topic)).Open(t.Context(), moved))
	if claim, err := first.Claim(t.Context()); err != nil || claim.Generation != 4 {
		t.Errorf("the claim is %+v, %v, want the generation of lane 1", claim, err)
	}
}

// The lanes also make the topic at the same time.
func TestLanesWriteAtOnce(t *testing.T) {
	onBoth(t, func(t *testing.T, c *cluster) {
		const lanes, batches, each = 3, 8, 200
		cfg := c.settings(newName())
		cfg.Create, cfg.Partitions, cfg.OriginHeaders = true, 4, true
		var work sync.WaitGroup
		for lane := range uint32(lanes) {
			s, id := made(t, cfg), sinktest.Identity(1, 1)
			id.Lane = lane
			work.Go(func() {
				err := s.Open(t.Context(), id)
				for seq := 1; err == nil && seq <= batches; seq++ {
					recs := sinktest.Records(int64(seq*each), each)
					for i := range recs {
						recs[i].Partition = int32(lane)
					}
					b := sinktest.NewBatch(1, uint64(seq), recs)
					b.ID.Lane = lane
					err = s.Deliver(t.Context(), b, sinktest.Accept)
				}
				if err != nil {
					t.Error(err)
				}
			})
		}
		work.Wait()
		all, offsets := c.committed(t, cfg.Topic), map[string][]int64{}
		for _, r := range all {
			rec := original(t, r)
			key := fmt.Sprintf("%s of lane %d", rec.Key, rec.Partition)
			offsets[key] = append(offsets[key], rec.Offset)
		}
		for key, list := range offsets {
			if n := len(list); !slices.IsSorted(list) || len(slices.Compact(list)) != n {
				t.Errorf("%s is out of order, or has a record twice", key)
			}
		}
		if len(all) != lanes*batches*each {
			t.Errorf("the topic has %d records, want %d", len(all), lanes*batches*each)
		}
	})
}

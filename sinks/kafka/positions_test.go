package kafka

import (
	"bytes"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/sinks"
	"forebay/sinks/sinktest"
)

// threeParts has characters across the limits of its parts.
func threeParts() string { return strings.Repeat("€", maxMetadata-10) }

func deliverWith(t *testing.T, s *Sink, seq uint64, positions string) {
	t.Helper()
	b := sinktest.NewBatch(s.id.Term, seq, sinktest.Records(int64(seq), 1))
	b.ID.Lane, b.Positions = s.id.Lane, func() string { return positions }
	check(t, s.Deliver(t.Context(), b, sinktest.Accept))
}

func hasMarks(t *testing.T, cfg *Settings, want ...sinks.Mark) {
	t.Helper()
	if got, err := made(t, cfg).Marks(t.Context()); err != nil || !slices.Equal(got, want) {
		t.Fatalf("the marks are %+.8v (%v), want %+.8v", got, err, want)
	}
}

func ofLane(lane uint32, id sinks.Identity) sinks.Identity {
	id.Lane, id.Next.Lane = lane, lane
	return id
}

func TestPartsAreRenewedWithTheMark(t *testing.T) {
	onBoth(t, func(t *testing.T, c *cluster) {
		cfg := c.settings(c.makeTopic(t, newName(), 1))
		deliverWith(t, opened(t, made(t, cfg)), 1, threeParts())
		s := made(t, cfg)
		check(t, s.Open(t.Context(), deliveredBelow(2, 2)))
		_, err := c.admin.DeleteGroup(t.Context(), partGroup(s.group(), 2)) // as if it had expired
		check(t, err)
		hasMarks(t, cfg, sinks.Mark{Term: 2, Next: 2})
		s.renewed = time.Time{}
		check(t, s.Watch(t.Context()))
		hasMarks(t, cfg, sinks.Mark{Term: 2, Next: 2, Positions: threeParts()})
	})
}

func TestRefusedPositionsDoNotStopDeliveries(t *testing.T) {
	for name, fault := range map[string]kfake.Fault{
		"an ACL":      {Group: "g:0:positions-2", Err: kerr.GroupAuthorizationFailed, Count: -1},
		"a low limit": {Group: "g:0:positions-1", Keys: []kmsg.Key{kmsg.TxnOffsetCommit}, Err: kerr.OffsetMetadataTooLarge, Count: -1},
	} {
		t.Run(name, func(t *testing.T) {
			c := fakeCluster(t)
			cfg := c.settings(c.makeTopic(t, newName(), 1))
			cfg.Group = "g"
			var log bytes.Buffer
			s := opened(t, made(t, cfg))
			s.env.Logger = slog.New(slog.NewTextHandler(&log, nil))
			refusing := c.fake.Fault(fault)
			deliverWith(t, s, 1, threeParts())
			deliverWith(t, s, 2, threeParts())
			c.holds(t, cfg.Topic, sinktest.Records(1, 1), sinktest.Records(2, 1))
			hasMarks(t, cfg, sinks.Mark{Term: 1, Next: 3})
			if strings.Count(log.String(), "failed to store the sink's positions") != 1 {
				t.Errorf("want one warning, got %s", &log)
			}
			refusing.Remove()
			s.positionsRefused = time.Now().Add(-positionsRetry)
			deliverWith(t, s, 3, threeParts())
			hasMarks(t, cfg, sinks.Mark{Term: 1, Next: 4, Positions: threeParts()})
		})
	}
}

func TestMarksPassMissingAndForbiddenLanes(t *testing.T) {
	c := fakeCluster(t)
	cfg := c.settings(c.makeTopic(t, newName(), 1))
	opened(t, made(t, cfg))
	_, err := made(t, cfg).Fence(t.Context(), ofLane(3, sinktest.Identity(7, 0)))
	check(t, err)
	c.fake.Fault(kfake.Fault{Group: cfg.groupOf(1), Err: kerr.GroupAuthorizationFailed, Count: -1})
	hasMarks(t, cfg, sinks.Mark{Term: 1, Next: 1}, sinks.Mark{Lane: 3, Term: 7, Next: 1})
	_, err = made(t, cfg).Claim(t.Context())
	check(t, err)
}

// Kafka deletes the marks of all lanes with the topic. The fake does not.
func TestANewSinkTakesTheNameOfADeletedTopic(t *testing.T) {
	c := realCluster(t)
	cfg := c.settings(newName())
	cfg.Create, cfg.Partitions = true, 1
	for _, added := range []struct {
		name string
		next uint64
	}{{"a", 5}, {"a", 1}, {"b", 1}, {"c", 9}} {
		for lane := range uint32(2) {
			s, id := made(t, cfg), ofLane(lane, sinktest.Identity(1, added.next))
			id.Sink = added.name
			check(t, s.Open(t.Context(), id))
			deliverWith(t, s, added.next, "")
			check(t, s.Close())
		}
		each := sinktest.Records(int64(added.next), 1)
		c.holds(t, cfg.Topic, each, each)
		c.deleteTopic(t, cfg.Topic)
	}
}

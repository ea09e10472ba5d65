package receiver

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
)

// writeEpochs writes counts[i] records to a/0 in the i-th leader epoch. It forces an election
// between two counts.
func (b *broker) writeEpochs(counts ...int) {
	b.t.Helper()
	for i, n := range counts {
		if i > 0 {
			b.k.ShufflePartitionLeaders()
		}
		b.produce(numbered("a", 1, 0, n)...)
	}
}

// leaderEpoch returns the epoch of a partition's leader, or -1 if it has none.
func leaderEpoch(k *kafkaconn.Client, p key) int32 {
	if l, ok := k.Leader(p); ok {
		return l.Epoch
	}
	return -1
}

// hasRead makes the log look as if it had read a partition of topic a up to next.
func (l *memLog) hasRead(b *broker, partition int32, next int64, known []record.Epoch) {
	l.set(func() {
		l.ids["a"] = b.k.TopicInfo("a").TopicID
		l.positions[partKey("a", partition)] = record.Position{TopicID: l.ids["a"], Next: next}
		l.epochs[partKey("a", partition)] = known
	})
}

// awaitRewind waits until a/0 is read up to end. It requires exactly one rewind, to the given
// offset.
func (l *memLog) awaitRewind(to, end int64) {
	l.t.Helper()
	l.await("the end of the partition", func() bool { return l.positions[partKey("a", 0)].Next == end })
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.rewinds) != 1 || l.rewinds[0].Next != to || len(l.advances) > 0 {
		l.t.Errorf("rewinds %+v and advances %+v, want one rewind to %d", l.rewinds, l.advances, to)
	}
}

// The log has read 15 records of epoch 0. An unclean election has kept 10 of them.
func TestAnUnansweredComparisonIsRepeated(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ written, failures int }{
		"Kafka has refilled the offsets": {10, 1},
		"Kafka ends before the position": {2, 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, l := newBroker(t, 2, "a"), newMemLog(t)
			b.produce(numbered("a", 2, 1, 1)...)
			b.writeEpochs(10, c.written)
			l.hasRead(b, 0, 15, epochsFrom(0, 0))
			l.hasRead(b, 1, 1, epochsFrom(0, 0))
			b.k.Fault(kfake.Fault{
				Keys: []kmsg.Key{kmsg.OffsetForLeaderEpoch}, Topic: "a", Partitions: []int32{0},
				Err: kerr.NotLeaderForPartition, Count: c.failures,
			})
			cfg := b.config("a")
			cfg.OffsetOutOfRange = Earliest
			start(t, cfg, l)
			l.awaitRewind(10, int64(10+c.written))
		})
	}
}

func TestAPartitionThatCannotBeComparedSaysSo(t *testing.T) {
	t.Parallel()
	b, l := newBroker(t, 2, "a"), newMemLog(t)
	b.produce(numbered("a", 2, 0, 20)...)
	l.hasRead(b, 0, 5, epochsFrom(0, 0))
	l.hasRead(b, 1, 5, epochsFrom(0, 0))
	fault := b.k.Fault(kfake.Fault{
		Keys: []kmsg.Key{kmsg.OffsetForLeaderEpoch}, Topic: "a", Partitions: []int32{0}, Count: -1,
	})
	r := start(t, b.config("a"), l)
	l.await("the other partition", func() bool { return len(l.records[partKey("a", 1)]) == 5 })
	r.awaitStatus("the failure", func(s Status) bool { return s.partition("a", 0).State == StateFailing })
	if n := len(recordsOf(l, "a", 0)); n > 0 {
		t.Errorf("%d records were read", n)
	}
	fault.Remove()
	l.await("the rest", func() bool { return l.total() == 10 })
}

// epochsFrom takes pairs of an epoch and its first offset.
func epochsFrom(pairs ...int64) (out []record.Epoch) {
	for i := 0; i < len(pairs); i += 2 {
		out = append(out, record.Epoch{Epoch: int32(pairs[i]), From: pairs[i+1]})
	}
	return out
}

func (s Status) hasNote(text string) bool {
	return slices.ContainsFunc(s.Notes, func(n Note) bool { return strings.Contains(n.Text, text) })
}

// The log has begun at offset 20, in epoch 2, and has read up to offset 25.
func TestKafkaDivergesBelowTheOldestKnownEpoch(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		kafka []int
		want  int64
		says  string
	}{
		"more elections than the log knows":  {[]int{10, 0, 0, 20}, 10, "offsets 0 to 9 cannot be compared"},
		"fewer elections than the log knows": {[]int{10, 20}, 0, "offsets 0 to 19 cannot be compared, and may be delivered twice"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, l := newBroker(t, 1, "a"), newMemLog(t)
			b.writeEpochs(c.kafka...)
			l.hasRead(b, 0, 25, epochsFrom(2, 20))
			r := start(t, b.config("a"), l)
			l.awaitRewind(c.want, 30)
			if s := r.Status(); !s.hasNote(c.says) {
				t.Errorf("notes %+v", s.Notes)
			}
		})
	}
}

// newBrokerWithoutIDs is a Kafka 2.7 with topic a. It has leader epochs, but no topic ids.
func newBrokerWithoutIDs(t *testing.T) *broker {
	t.Helper()
	k, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "a"), kfake.MaxVersions(kversion.V2_7_0()),
		kfake.BrokerConfigs(map[string]string{"group.initial.rebalance.delay.ms": "0"}))
	if err != nil {
		t.Fatal(err)
	}
	b := &broker{t: t, k: k}
	b.cl = b.client()
	t.Cleanup(func() { b.cl.Close(); k.Close() })
	return b
}

func TestKafkaIsRestoredUnderARunningReceiver(t *testing.T) {
	t.Parallel()
	b, restored, l := newBrokerWithoutIDs(t), newBrokerWithoutIDs(t), newMemLog(t)
	b.writeEpochs(10, 0, 0, 5)
	restored.writeEpochs(10, 20)
	cfg := b.config("a")
	// The dialer gets an address, because ListenAddrs of a closed cluster never returns.
	var current atomic.Pointer[string]
	current.Store(&cfg.Brokers[0])
	cfg.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, *current.Load())
	}
	start(t, cfg, l)
	l.await("the records", func() bool { return l.total() == 15 })
	current.Store(&restored.k.ListenAddrs()[0])
	b.k.Close()
	l.awaitRewind(10, 30)
}

func TestATopicWithoutIDIsMadeAgainUnderARunningReceiver(t *testing.T) {
	t.Parallel()
	b, l := newBrokerWithoutIDs(t), newMemLog(t)
	b.writeEpochs(0, 0, 15)
	start(t, b.config("a"), l)
	l.await("the records", func() bool { return l.total() == 15 })
	if err := errors.Join(b.k.DeleteTopic("a"), b.k.CreateTopic("a", 1, nil)); err != nil {
		t.Fatal(err)
	}
	b.cl.Close()
	b.cl = b.client()
	b.writeEpochs(20)
	l.awaitRewind(0, 20)
}

// Epoch 1 has no record when the partition is set to its end. It never gets one.
func TestAMoveToTheEndSurvivesACleanElection(t *testing.T) {
	t.Parallel()
	b, l := newBroker(t, 1, "a"), newMemLog(t)
	b.writeEpochs(20, 0)
	l.hasRead(b, 0, 10, epochsFrom(0, 0))
	l.hold("the test")
	r := start(t, b.config("a"), l)
	if _, err := r.Move(t.Context(), MoveOrder{Topic: "a", To: Target{-1, kafkaconn.AtEnd}}); err != nil {
		t.Fatal(err)
	}
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}
	l.hold("")
	b.writeEpochs(0, 1)
	start(t, b.config("a"), l)
	l.await("the new record", func() bool { return l.positions[partKey("a", 0)].Next == 21 })
	if n := len(recordsOf(l, "a", 0)); n != 1 {
		t.Errorf("%d records were read, want 1", n)
	}
}

func TestAMoveDoesNotGuessTheEpoch(t *testing.T) {
	t.Parallel()
	b, l := newBroker(t, 1, "a"), newMemLog(t)
	b.writeEpochs(20, 5)
	l.hold("the test")
	b.k.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetForLeaderEpoch, kmsg.Fetch}, Topic: "a", Count: -1})
	r := start(t, b.config("a"), l)
	_, err := r.Move(t.Context(), MoveOrder{Topic: "a", To: Target{offset: 15}})
	if pos, _ := l.Position("a", 0); err == nil || pos.Next != 0 || len(l.Epochs("a", 0)) > 0 {
		t.Errorf("error %v, position %d, epochs %+v", err, pos.Next, l.Epochs("a", 0))
	}
}

// A forward move writes two entries, and the node crashed between them. So the log says that epoch
// 1 begins at its next offset.
func TestAnEpochWithoutRecordsIsReplaced(t *testing.T) {
	t.Parallel()
	for name, known := range map[string][]record.Epoch{
		"after another epoch": epochsFrom(0, 0, 1, 10),
		"as the only epoch":   epochsFrom(1, 10),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, l := newBroker(t, 1, "a"), newMemLog(t)
			b.writeEpochs(20, 0, 5) // an unclean election has dropped epoch 1
			l.hasRead(b, 0, 10, known)
			start(t, b.config("a"), l)
			l.await("the records", func() bool { return l.total() == 15 })
			if got := l.Epochs("a", 0); len(got) != 2 || got[0].Epoch != 0 || got[1].Epoch != 2 || got[1].From != 20 {
				t.Errorf("epochs %+v", got)
			}
		})
	}
}

// truncated starts a receiver whose log wants offset 15 and knows no epochs. Kafka ends at 10. It
// returns when the partition can be skipped.
func truncated(t *testing.T) (*broker, *memLog, *running) {
	t.Helper()
	b, l := newBroker(t, 1, "a"), newMemLog(t)
	b.writeEpochs(10)
	l.hasRead(b, 0, 15, nil)
	r := start(t, b.config("a"), l)
	r.awaitStatus("the truncation", func(s Status) bool { return strings.Contains(s.partition("a", 0).Detail, "gaps skip") })
	return b, l, r
}

func TestSkipNeedsALeader(t *testing.T) {
	t.Parallel()
	b, l, r := truncated(t)
	b.k.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
		b.k.KeepControl()
		resp := req.ResponseKind().(*kmsg.MetadataResponse)
		id, _ := l.TopicID("a")
		resp.Topics = []kmsg.MetadataResponseTopic{{
			Topic: kmsg.StringPtr("a"), TopicID: id, Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: -1}},
		}}
		return resp, nil, true
	})
	_, session := r.current()
	for session == nil {
		r.awaitStatus("the join", func(s Status) bool { return s.Joined })
		_, session = r.current()
	}
	poll(t, "the leader to be gone", func() int32 { return leaderEpoch(session.kafka, partKey("a", 0)) }, func(e int32) bool { return e < 0 })
	if a, err := r.Skip(t.Context(), "a", 0); err == nil || !strings.Contains(err.Error(), "leader") {
		t.Errorf("skipped %+v, error %v", a, err)
	}
}

func TestPreviewSkipChangesNothing(t *testing.T) {
	t.Parallel()
	for name, waiting := range map[string]func(*testing.T) (*broker, *memLog, *running){
		"truncated": truncated,
		"blocked": func(t *testing.T) (*broker, *memLog, *running) {
			t.Helper()
			b, l := newBroker(t, 1, "a"), newMemLog(t)
			b.produce(beyond("a", 0))
			r := start(t, b.config("a"), l)
			r.awaitStatus("the record", func(s Status) bool { return s.partition("a", 0).State == StateBlocked })
			return b, l, r
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, l, r := waiting(t)
			preview, err := r.PreviewSkip(t.Context(), "a", 0)
			if pos, _ := l.Position("a", 0); err != nil || pos.Next != preview.Base {
				t.Fatalf("preview %+v, error %v, position %d", preview, err, pos.Next)
			}
			if done := r.skip(t, "a", 0); done != preview {
				t.Errorf("skipped %+v after the preview %+v", done, preview)
			}
		})
	}
}

func TestATruncationNamesWhatMayBeUnread(t *testing.T) {
	t.Parallel()
	const says = "records below offset 10 may never have been consumed"
	_, l, r := truncated(t)
	if detail := r.Status().partition("a", 0).Detail; !strings.Contains(detail, says) {
		t.Errorf("the status says %q", detail)
	}
	r.skip(t, "a", 0)
	if s := r.Status(); !s.hasNote(says) {
		t.Errorf("notes %+v", s.Notes)
	}
	// Move the offset back, as the status and the note both advise.
	if _, err := r.Move(t.Context(), MoveOrder{Topic: "a", To: Target{offset: 4}}); err != nil {
		t.Fatal(err)
	}
	l.await("the records", func() bool { return l.total() == 6 })
}

package receiver

import (
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/receiver/internal/kafkaconn"
)

// idle returns a receiver of topic a, and a client for it. The receiver is not started.
func (b *broker) idle(l Log) (*Receiver, *kafkaconn.Client) {
	b.t.Helper()
	r, err := New(b.config("a"), l)
	if err != nil {
		b.t.Fatal(err)
	}
	k, err := r.cfg.connect(b.t.Context())
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(k.Close)
	return r, k
}

// The leader says that it is in epoch 0. The log has read a later epoch.
func TestALowerEpochNeedsTheOtherBrokers(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		elections    int
		alone, wants bool
	}{
		"the other broker knows better":    {elections: 1},
		"the other broker does not answer": {alone: true},
		"the other broker agrees":          {wants: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, l, p := newCluster(t, kfake.NumBrokers(2), kfake.SeedTopics(1, "a")), newMemLog(t), partKey("a", 0)
			l.hasRead(b, 0, 25, epochsFrom(1, 20))
			r, k := b.idle(l)
			topo, err := r.queryTopics(t.Context(), k)
			if err != nil {
				t.Fatal(err)
			}
			for range c.elections {
				b.k.ShufflePartitionLeaders()
			}
			b.k.ControlKey(int16(kmsg.OffsetForLeaderEpoch), func(req kmsg.Request) (kmsg.Response, error, bool) {
				resp := req.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
				resp.Topics = []kmsg.OffsetForLeaderEpochResponseTopic{{
					Topic: "a", Partitions: []kmsg.OffsetForLeaderEpochResponseTopicPartition{{LeaderEpoch: -1, EndOffset: -1}},
				}}
				return resp, nil, true
			})
			b.k.ControlKey(int16(kmsg.Metadata), func(kmsg.Request) (kmsg.Response, error, bool) {
				b.k.KeepControl()
				if c.alone && b.k.CurrentNode() == 1 {
					return nil, io.EOF, true
				}
				return nil, nil, false
			})
			diverged, _, err := r.compareHistories(t.Context(), k, topo, []key{p}, kafkaconn.Ranges{p: {}})
			if (diverged[p] != nil) != c.wants {
				t.Errorf("diverged %+v, error %v", diverged[p], err)
			}
			if now, _ := k.Leader(p); int(now.Epoch) != c.elections {
				t.Errorf("the known leader is %+v", now)
			}
		})
	}
}

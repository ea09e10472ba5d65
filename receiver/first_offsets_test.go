package receiver

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// hideOffsets makes the broker report that one partition has no leader, until show is called. Each
// partition holds offsets 0 to end-1.
func (b *broker) hideOffsets(partition int32, end int64) (show func()) {
	hidden := make(chan struct{})
	b.k.ControlKey(int16(kmsg.ListOffsets), func(req kmsg.Request) (kmsg.Response, error, bool) {
		select {
		case <-hidden:
			return nil, nil, false
		default:
		}
		b.k.KeepControl()
		r := req.(*kmsg.ListOffsetsRequest)
		resp := r.ResponseKind().(*kmsg.ListOffsetsResponse)
		resp.Version = r.Version
		for _, topic := range r.Topics {
			t := kmsg.NewListOffsetsResponseTopic()
			t.Topic = topic.Topic
			for _, p := range topic.Partitions {
				rp := kmsg.NewListOffsetsResponseTopicPartition()
				rp.Partition, rp.Offset, rp.LeaderEpoch = p.Partition, end, -1
				if p.Timestamp == -2 {
					rp.Offset = 0
				}
				if p.Partition == partition {
					rp.ErrorCode = kerr.LeaderNotAvailable.Code
				}
				t.Partitions = append(t.Partitions, rp)
			}
			resp.Topics = append(resp.Topics, t)
		}
		return resp, nil, true
	})
	return func() { close(hidden) }
}

// TestPartitionWithoutLeaderAtTheFormation: the other partition is read meanwhile. Once it has a
// leader, the partition starts at the group's offset, or else at its oldest record.
func TestPartitionWithoutLeaderAtTheFormation(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		startFrom string
		committed int64
		want      [2]int // how many existing records are read, by partition
	}{
		"the group has offsets": {Latest, 40, [2]int{10, 10}},
		"earliest":              {Earliest, -1, [2]int{50, 20}},
		"latest":                {Latest, -1, [2]int{0, 20}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBroker(t, 2, "a")
			b.produce(numbered("a", 2, 0, 100)...)
			if err := b.k.DeleteRecords("a", 1, 30); err != nil {
				t.Fatal(err)
			}
			if c.committed >= 0 {
				b.commit("g", "a", 0, c.committed)
				b.commit("g", "a", 1, c.committed)
			}
			show := b.hideOffsets(1, 50)
			l := newMemLog(t)
			cfg := b.config("a")
			cfg.StartFrom = c.startFrom
			r := start(t, cfg, l)
			s := r.awaitStatus("the partition with a leader", func(s Status) bool {
				return s.partition("a", 0).State == StateConsuming && s.partition("a", 1).State == StateNoLeader
			})
			if said := len(s.Notes) == 1 && strings.Contains(s.Notes[0].Text, "a/1"); said != (c.committed < 0) {
				t.Errorf("notes %+v", s.Notes)
			}
			show()
			r.awaitStatus("both partitions", func(s Status) bool {
				return s.partition("a", 0).State == StateConsuming && s.partition("a", 1).State == StateConsuming
			})
			b.produce(numbered("a", 2, 100, 2)...)
			l.await("the newest of both", func() bool {
				return l.positions[partKey("a", 0)].Next == 51 && l.positions[partKey("a", 1)].Next == 51
			})
			for p, want := range c.want {
				if n := len(recordsOf(l, "a", int32(p))); n != want+1 {
					t.Errorf("partition %d: %d records, want %d", p, n, want+1)
				}
			}
		})
	}
}

// TestPartitionWithoutLeaderInAnAcceptedCluster: the leaderless partition does not delay the
// switch, and is later read without a gap.
func TestPartitionWithoutLeaderInAnAcceptedCluster(t *testing.T) {
	t.Parallel()
	first := newBroker(t, 2, "a")
	first.produce(numbered("a", 2, 0, 20)...)
	l := newSwitchLog(t)
	r := start(t, first.config("a"), l)
	l.await("the first cluster", func() bool { return l.total() == 20 })
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}
	standby := newCluster(t, kfake.ClusterID("new"), kfake.SeedTopics(2, "a"))
	standby.produce(numbered("a", 2, 100, 100)...)
	if err := standby.k.DeleteRecords("a", 1, 30); err != nil {
		t.Fatal(err)
	}
	show := standby.hideOffsets(1, 50)
	cfg := standby.config("a")
	cfg.StartFrom = Latest
	r = start(t, cfg, l).accept("new")
	r.awaitStatus("the partition with a leader", func(s Status) bool { return s.partition("a", 0).State == StateConsuming })
	show()
	l.await("the other one, from its oldest record", func() bool { return l.total() == 40 })
	if list, _ := l.Value(unplacedKey); list != "" {
		t.Errorf("%s still waits for its first offset", list)
	}
}

// TestFirstPartitionOfALane: a lane has no partition at the formation, and gets one later. That
// partition counts as added, and is read from its start whatever StartFrom says.
func TestFirstPartitionOfALane(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "a")
	cfg := b.config("a")
	cfg.StartFrom, cfg.Lanes = Latest, 2
	cfg.Lane = 1 - Lane("a", 0, 2)
	l := newMemLog(t)
	r := start(t, cfg, l)
	r.awaitStatus("the group joined without a partition", func(s Status) bool { return s.Joined && s.Share == 0 })
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}
	if _, err := b.adm.UpdatePartitions(t.Context(), 2, "a"); err != nil {
		t.Fatal(err)
	}
	b.produce(numbered("a", 2, 0, 20)...)
	r = start(t, cfg, l)
	l.await("the records of the new partition", func() bool { return l.total() == 10 })
	if s := r.Status(); s.Share != 1 || len(s.Partitions) != 1 {
		t.Errorf("status %+v", s)
	}
}

// TestAPartitionThatHadNoLeaderBeginsAtItsOldestRecord: the partition had no leader when its topic
// was first seen. Retention may have removed earlier records, and that is no gap.
func TestAPartitionThatHadNoLeaderBeginsAtItsOldestRecord(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 2, "a")
	b.produce(numbered("a", 2, 0, 100)...)
	show := b.hideOffsets(1, 50)
	l := newMemLog(t)
	r := start(t, b.config("a"), l)
	l.await("the partition with a leader", func() bool { return len(l.records[partKey("a", 0)]) == 50 })
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}
	if err := b.k.DeleteRecords("a", 1, 30); err != nil {
		t.Fatal(err)
	}
	show()
	start(t, b.config("a"), l)
	l.await("the other one", func() bool { return l.positions[partKey("a", 1)].Next == 50 })
	if n := len(recordsOf(l, "a", 1)); n != 20 || len(l.advances) != 0 {
		t.Errorf("%d records, gaps %+v", n, l.advances)
	}
}

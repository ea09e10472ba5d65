package api_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/api"
)

// healthy is a working cluster of three. Only its rate limit holds it back.
func healthy() (*api.Status, *api.Cluster) {
	s := &api.Status{Node: "n1", Ready: true}
	c := &api.Cluster{Lanes: 3}
	for k := range uint32(3) {
		node := fmt.Sprintf("n%d", k+1)
		s.Lanes = append(s.Lanes, api.Lane{
			Lane: k, Leader: node, Intake: api.Intake{HeldBy: "maxRate"}, Batches: api.Batches{IntervalSeconds: 30},
			Sinks:      []api.Sink{{Name: "db", Cursor: fmt.Sprintf("%d-%020d", k, 7), State: "delivering", Configured: true, Behind: 2, BehindSeconds: 59}},
			Partitions: []api.Partition{{Topic: "clicks", Partition: int32(k), State: "consuming"}},
		})
		c.Members = append(c.Members, api.Member{
			Node: node, Address: node + ":8421", Wanted: true, Reachable: true,
			Lanes: []api.MemberLane{{Voter: true}, {Voter: true}, {Voter: true}},
		})
	}
	return s, c
}

func TestWhatIsWrongIsSaidWorstFirst(t *testing.T) {
	all := func(s *api.Status, change func(*api.Lane)) {
		for i := range s.Lanes {
			change(&s.Lanes[i])
		}
	}
	for name, c := range map[string]struct {
		hurt func(*api.Status, *api.Cluster)
		want []string
	}{
		"nothing": {func(*api.Status, *api.Cluster) {}, nil},
		"an old error of a sink that is well again": {func(s *api.Status, _ *api.Cluster) {
			s.Lanes[0].Sinks[0].State, s.Lanes[0].Sinks[0].LastError = "idle", "refused"
		}, nil},
		"a sink that is late by more than two intervals": {func(s *api.Status, _ *api.Cluster) {
			s.Lanes[1].Sinks[0].BehindSeconds = 61
		}, []string{"warning sinkBehind: Sink db is lagging in lane 1 (2 batches and 1m1s behind)."}},
		"a sink between two failures": {func(s *api.Status, _ *api.Cluster) {
			all(s, func(l *api.Lane) { l.Sinks[0].Retries, l.Sinks[0].LastError = 3, "connection refused" })
		}, []string{"error sinkFailing: Sink db is failing (6 batches and 59s behind): connection refused."}},
		"a reason that a sink has told": {func(s *api.Status, _ *api.Cluster) {
			s.Lanes[0].Sinks[0].State, s.Lanes[0].Sinks[0].LastError = "failed", "it lacks batches"
			s.Reasons = []string{"lane 0: sink db: it lacks batches"}
		}, []string{"error sinkFailed: Sink db has failed in lane 0 (2 batches and 59s behind): it lacks batches."}},
		"a full log behind a paused sink": {func(s *api.Status, _ *api.Cluster) {
			all(s, func(l *api.Lane) {
				l.Intake.HeldBy, l.Partitions[0].State, l.Sinks[0].State, l.Sinks[0].BehindSeconds = "wal.maxBytes", "paused", "paused", 7300
			})
		}, []string{
			"error logFull: Ingestion is paused: the log is full (wal.maxBytes). New records remain in Kafka. Sink db is preventing the log from releasing old batches.",
			"warning sinkPaused: Sink db is paused (6 batches and 2h2m behind).",
		}},
		"a sink that is not configured": {func(s *api.Status, _ *api.Cluster) {
			all(s, func(l *api.Lane) { l.Sinks[0].Configured = false })
		}, []string{"warning sinkNotConfigured: Sink db is no longer configured (6 batches and 59s behind): the log still retains its undelivered batches."}},
		"partitions": {func(s *api.Status, _ *api.Cluster) {
			s.Lanes[0].Partitions[0].State, s.Lanes[1].Partitions[0].State = "unassigned", "noLeader"
			s.Lanes[2].Partitions[0].State, s.Lanes[2].Partitions[0].Detail = "outOfRange", "see `forebay gaps skip clicks 2`"
		}, []string{
			"error partitionOutOfRange: Partition 2 of topic clicks is out of range: see `forebay gaps skip clicks 2`.",
			"error partitionWithoutLeader: Partition 1 of topic clicks has no leader in Kafka.",
			"error partitionUnread: Partition 0 of topic clicks is not assigned.",
		}},
		"a partition that may not be read": {func(s *api.Status, _ *api.Cluster) {
			s.Lanes[0].Partitions[0].State, s.Lanes[0].Partitions[0].Detail = "failing", "fetching fails: not authorized"
		}, []string{"error partitionUnread: Partition 0 of topic clicks is not being consumed: fetching fails: not authorized."}},
		"no broker, said once for all lanes and partitions": {func(s *api.Status, _ *api.Cluster) {
			all(s, func(l *api.Lane) { l.Intake.Problem, l.Partitions[0].State = "no broker answers", "unassigned" })
			s.Reasons = []string{"lane 0: no broker answers"}
		}, []string{"error intake: Kafka receiver: no broker answers."}},
		"a node that is away, and one that catches up": {func(_ *api.Status, c *api.Cluster) {
			c.Members[1].Lanes[0].Voter = false
			c.Members[2].Reachable, c.Members[2].Problem = false, "connection refused"
		}, []string{
			"warning nodeAway: Node n3 (n3:8421) is unreachable: connection refused.",
			"warning node: Node n2 is catching up, and is not yet a voter in 1 of 3 lanes.",
		}},
		"two nodes away": {func(s *api.Status, c *api.Cluster) {
			all(s, func(l *api.Lane) { l.Leader, l.Problem, l.Partitions = "", "has no leader at the moment", nil })
			s.Reasons, c.Problems = []string{"lane 0: " + api.ReasonNoLeader}, []string{"lane 0 has no leader"}
			c.Members[1].Reachable, c.Members[2].Reachable = false, false
		}, []string{
			"error laneWithoutLeader: Lanes 0, 1, 2 have no leader, so ingestion and delivery have stopped there. n2 and n3 are unreachable.",
			"warning nodeAway: Node n2 (n2:8421) is unreachable.",
			"warning nodeAway: Node n3 (n3:8421) is unreachable.",
		}},
		"a node that was removed": {func(s *api.Status, c *api.Cluster) {
			all(s, func(l *api.Lane) { l.Leader = "" })
			s.Reasons, c.Problems, c.Outside = []string{"it was removed"}, []string{"it was removed"}, true
		}, []string{"error notReady: Not ready: it was removed."}},
		"a node that has no lanes yet": {func(s *api.Status, _ *api.Cluster) {
			s.Lanes, s.Reasons = nil, []string{"the log is being opened"}
		}, []string{"error notReady: Not ready: the log is being opened."}},
	} {
		t.Run(name, func(t *testing.T) {
			s, cluster := healthy()
			c.hurt(s, cluster)
			var got []string
			for _, f := range api.Diagnose(*s, cluster) {
				got = append(got, string(f.Severity)+" "+f.Kind+": "+f.Text)
				if !strings.Contains(f.Text+f.Help, "`forebay ") {
					t.Errorf("no command helps: %+v", f)
				}
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestThousandsOfPartitionsMakeAFewLines(t *testing.T) {
	s, cluster := healthy()
	for i := range 5000 {
		s.Lanes[0].Partitions = append(s.Lanes[0].Partitions, api.Partition{Topic: fmt.Sprint("t", i%100), Partition: int32(i / 100), State: "noLeader"})
	}
	found := api.Diagnose(*s, cluster)
	const want = "Partitions 0, 1, 2, 3, 4, 5, 6, 7 and 42 more of topic t10 have no leader in Kafka. The same problem affects 97 more topics."
	if len(found) != 3 || found[2].Text != want {
		t.Errorf("got %+v", found)
	}
}

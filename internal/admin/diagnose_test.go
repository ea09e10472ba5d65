package admin_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"forebay/internal/admin"
)

// healthy is a working cluster of three. Only its rate limit holds it back.
func healthy() (*admin.Status, *admin.Cluster) {
	s := &admin.Status{Node: "n1", Ready: true}
	c := &admin.Cluster{Lanes: 3}
	for k := range uint32(3) {
		node := fmt.Sprintf("n%d", k+1)
		s.Lanes = append(s.Lanes, admin.Lane{
			Lane: k, Leader: node, Intake: admin.Intake{HeldBy: "maxRate"}, Batches: admin.Batches{IntervalSeconds: 30},
			Sinks:      []admin.Sink{{Name: "db", Cursor: fmt.Sprintf("%d-%020d", k, 7), State: "delivering", Configured: true, Behind: 2, BehindSeconds: 59}},
			Partitions: []admin.Partition{{Topic: "clicks", Partition: int32(k), State: "consuming"}},
		})
		c.Members = append(c.Members, admin.Member{
			Node: node, Address: node + ":8421", Wanted: true, Reachable: true,
			Lanes: []admin.MemberLane{{Voter: true}, {Voter: true}, {Voter: true}},
		})
	}
	return s, c
}

func TestWhatIsWrongIsSaidWorstFirst(t *testing.T) {
	all := func(s *admin.Status, change func(*admin.Lane)) {
		for i := range s.Lanes {
			change(&s.Lanes[i])
		}
	}
	for name, c := range map[string]struct {
		hurt func(*admin.Status, *admin.Cluster)
		want []string
	}{
		"nothing": {func(*admin.Status, *admin.Cluster) {}, nil},
		"an old error of a sink that is well again": {func(s *admin.Status, _ *admin.Cluster) {
			s.Lanes[0].Sinks[0].State, s.Lanes[0].Sinks[0].LastError = "idle", "refused"
		}, nil},
		"a sink that is late by more than two intervals": {func(s *admin.Status, _ *admin.Cluster) {
			s.Lanes[1].Sinks[0].BehindSeconds = 61
		}, []string{"warning sinkBehind: Sink db is late in lane 1, 2 batches and 1m1s behind."}},
		"a sink between two failures": {func(s *admin.Status, _ *admin.Cluster) {
			all(s, func(l *admin.Lane) { l.Sinks[0].Retries, l.Sinks[0].LastError = 3, "connection refused" })
		}, []string{"error sinkFailing: Sink db is failing, 6 batches and 59s behind: connection refused."}},
		"a reason that a sink has told": {func(s *admin.Status, _ *admin.Cluster) {
			s.Lanes[0].Sinks[0].State, s.Lanes[0].Sinks[0].LastError = "failed", "it lacks batches"
			s.Reasons = []string{"lane 0: sink db: it lacks batches"}
		}, []string{"error sinkFailed: Sink db has failed in lane 0, 2 batches and 59s behind: it lacks batches."}},
		"a full log behind a paused sink": {func(s *admin.Status, _ *admin.Cluster) {
			all(s, func(l *admin.Lane) {
				l.Intake.HeldBy, l.Partitions[0].State, l.Sinks[0].State, l.Sinks[0].BehindSeconds = "wal.maxBytes", "paused", "paused", 7300
			})
		}, []string{
			"error logFull: The intake is held: the log is full (wal.maxBytes). Records wait in Kafka. Sink db holds the log.",
			"warning sinkPaused: Sink db is paused, 6 batches and 2h2m behind.",
		}},
		"a sink that is not configured": {func(s *admin.Status, _ *admin.Cluster) {
			all(s, func(l *admin.Lane) { l.Sinks[0].Configured = false })
		}, []string{"warning sinkNotConfigured: Sink db is not configured, 6 batches and 59s behind: the log keeps its batches."}},
		"partitions": {func(s *admin.Status, _ *admin.Cluster) {
			s.Lanes[0].Partitions[0].State, s.Lanes[1].Partitions[0].State = "unassigned", "noLeader"
			s.Lanes[2].Partitions[0].State, s.Lanes[2].Partitions[0].Detail = "outOfRange", "see `forebay gaps skip clicks 2`"
		}, []string{
			"error partitionOutOfRange: Partition 2 of clicks is out of range: see `forebay gaps skip clicks 2`.",
			"error partitionWithoutLeader: Partition 1 of clicks has no leader in Kafka.",
			"error partitionUnread: Partition 0 of clicks is not assigned.",
		}},
		"a partition that may not be read": {func(s *admin.Status, _ *admin.Cluster) {
			s.Lanes[0].Partitions[0].State, s.Lanes[0].Partitions[0].Detail = "failing", "fetching fails: not authorized"
		}, []string{"error partitionUnread: Partition 0 of clicks is not read: fetching fails: not authorized."}},
		"no broker, said once for all lanes and partitions": {func(s *admin.Status, _ *admin.Cluster) {
			all(s, func(l *admin.Lane) { l.Intake.Problem, l.Partitions[0].State = "no broker answers", "unassigned" })
			s.Reasons = []string{"lane 0: no broker answers"}
		}, []string{"error intake: Trouble with Kafka: no broker answers."}},
		"a node that is away, and one that catches up": {func(_ *admin.Status, c *admin.Cluster) {
			c.Members[1].Lanes[0].Voter = false
			c.Members[2].Reachable, c.Members[2].Problem = false, "connection refused"
		}, []string{
			"warning nodeAway: Node n3 (n3:8421) is away: connection refused.",
			"warning node: Node n2 is catching up: it has no vote yet in 1 of 3 lanes.",
		}},
		"two nodes away": {func(s *admin.Status, c *admin.Cluster) {
			all(s, func(l *admin.Lane) { l.Leader, l.Problem, l.Partitions = "", "has no leader at the moment", nil })
			s.Reasons, c.Problems = []string{"lane 0: " + admin.ReasonNoLeader}, []string{"lane 0 has no leader"}
			c.Members[1].Reachable, c.Members[2].Reachable = false, false
		}, []string{
			"error laneWithoutLeader: Lanes 0, 1, 2 have no leader: nothing is taken in or delivered there. n2 and n3 are away.",
			"warning nodeAway: Node n2 (n2:8421) is away.",
			"warning nodeAway: Node n3 (n3:8421) is away.",
		}},
		"a node that was removed": {func(s *admin.Status, c *admin.Cluster) {
			all(s, func(l *admin.Lane) { l.Leader = "" })
			s.Reasons, c.Problems, c.Outside = []string{"it was removed"}, []string{"it was removed"}, true
		}, []string{"error notReady: Not ready: it was removed."}},
		"a node that has no lanes yet": {func(s *admin.Status, _ *admin.Cluster) {
			s.Lanes, s.Reasons = nil, []string{"the log is being opened"}
		}, []string{"error notReady: Not ready: the log is being opened."}},
	} {
		t.Run(name, func(t *testing.T) {
			s, cluster := healthy()
			c.hurt(s, cluster)
			var got []string
			for _, f := range admin.Diagnose(*s, cluster) {
				got = append(got, f.Severity+" "+f.Kind+": "+f.Text)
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
		s.Lanes[0].Partitions = append(s.Lanes[0].Partitions, admin.Partition{Topic: fmt.Sprint("t", i%100), Partition: int32(i / 100), State: "noLeader"})
	}
	found := admin.Diagnose(*s, cluster)
	const want = "Partitions 0, 1, 2, 3, 4, 5, 6, 7 and 42 more of t10 have no leader in Kafka. The same holds in 97 more topics."
	if len(found) != 3 || found[2].Text != want {
		t.Errorf("got %+v", found)
	}
}

// slowNode has a paused sink. It answers only when the test lets it.
type slowNode struct {
	fakeNode
	let chan struct{}
}

func (n *slowNode) Status() admin.Status {
	<-n.let
	return admin.Status{Lanes: []admin.Lane{{Sinks: []admin.Sink{{Name: "db", State: "paused", Configured: true}}}}}
}

// TestReadyTellsProblemsAndNeverWaitsForThem: problems do not change the status code. A node or
// disk that hangs does not delay a probe.
func TestReadyTellsProblemsAndNeverWaitsForThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := &slowNode{let: make(chan struct{})}
		handler := admin.NewServer(node, "", prometheus.NewRegistry()).Handler
		want := func(kind string) {
			t.Helper()
			w := httptest.NewRecorder()
			handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/-/ready", nil))
			var body struct{ Problems []admin.Finding }
			if err := json.Unmarshal(w.Body.Bytes(), &body); err != nil || w.Code != http.StatusOK || len(body.Problems) != 1 || body.Problems[0].Kind != kind {
				t.Errorf("want 200 and %s, got %d %s", kind, w.Code, w.Body)
			}
		}
		want("incomplete")
		want("incomplete")
		node.let <- struct{}{} // both requests share one search
		synctest.Wait()
		want("sinkPaused") // the answer uses the recent list
		close(node.let)
		want("sinkPaused")
	})
}

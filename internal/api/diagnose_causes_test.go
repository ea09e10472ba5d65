package api_test

import (
	"cmp"
	"net/http"
	"strings"
	"testing"
	"time"

	"forebay/internal/api"
)

func TestFindingsOfOneCauseAreLinked(t *testing.T) {
	failing := func(a, b string) func(*api.Status, *api.Cluster) {
		return func(s *api.Status, _ *api.Cluster) {
			s.Lanes[0].Sinks = []api.Sink{
				{Name: "a", Configured: true, State: "retrying", LastError: a},
				{Name: "b", Configured: true, State: "retrying", LastError: b},
			}
		}
	}
	receivers := func(a, b string) func(*api.Status, *api.Cluster) {
		return func(s *api.Status, _ *api.Cluster) { setReceiverProblems(s, a, b) }
	}
	rejecting := func(code int) func(*api.Status, *api.Cluster) {
		return func(s *api.Status, _ *api.Cluster) {
			s.RefusedPosts = []api.RefusedPosts{
				{Node: "n1", Receiver: "a", Code: code, Posts: 3, Client: "10.0.0.1", Reason: "the same reason"},
				{Node: "n1", Receiver: "b", Code: code, Posts: 5, Client: "10.0.0.2", Reason: "the same reason"},
			}
		}
	}
	lanes := func(a, b string) func(*api.Status, *api.Cluster) {
		return func(s *api.Status, _ *api.Cluster) { s.Lanes[0].Problem, s.Lanes[1].Problem = a, b }
	}
	for name, c := range map[string]struct {
		hurt   func(*api.Status, *api.Cluster)
		causes int
	}{
		"one server":         {failing("table a: dial tcp db:5432: refused", "table b: dial tcp db:5432: refused"), 1},
		"two servers":        {failing("dial tcp db:5432: refused", "dial tcp other:5432: refused"), 2},
		"two directories":    {failing("open /a: permission denied", "open /b: permission denied"), 2},
		"one Kafka cluster":  {receivers(unreachable("k1:9092 k2:9092", "10.0.0.1:9092"), unreachable("k2:9092 k1:9092", "10.0.0.2:9092")), 1},
		"two Kafka clusters": {receivers(unreachable("k1:9092", "10.0.0.1:9092"), unreachable("other:9092", "10.0.0.1:9092")), 2},
		"one coordinator":    {receivers(`failed to join consumer group "a" (NOT_COORDINATOR)`, `failed to join consumer group "b" (NOT_COORDINATOR)`), 1},
		"two group errors":   {receivers(`failed to join consumer group "a" (NOT_COORDINATOR)`, `failed to join consumer group "b" (GROUP_AUTHORIZATION_FAILED)`), 2},
		"two missing topics": {receivers(`topic "a" does not exist`, `topic "b" does not exist`), 2},
		"an unavailable log": {rejecting(http.StatusServiceUnavailable), 1},
		"two bad clients":    {rejecting(http.StatusUnauthorized), 2},
		"lanes on one disk":  {lanes("read /data/lanes/0/wal: input/output error", "read /data/lanes/1/wal: input/output error"), 1},
		"two lane errors":    {lanes("read /data/lanes/0/wal: input/output error", "read /data/lanes/1/wal: permission denied"), 2},
		"a sink fills the log": {func(s *api.Status, _ *api.Cluster) {
			s.Lanes[0].Intake.HeldBy, s.Lanes[0].Sinks[0].State, s.Lanes[1].Sinks[0].BehindSeconds = "wal.maxBytes", "failed", 99
		}, 1},
		"no majority": {func(s *api.Status, c *api.Cluster) {
			c.Members[1].Reachable, c.Members[2].Reachable = false, false
			s.Lanes[0].Leader, s.Lanes[0].Sinks[0].BehindSeconds = "", 99
		}, 1},
		"a paused sink and a node that is away": {func(s *api.Status, c *api.Cluster) {
			c.Members[1].Reachable, s.Lanes[0].Sinks[0].State = false, "paused"
		}, 2},
	} {
		s, cluster := healthy()
		c.hurt(s, cluster)
		found, causes := api.Diagnose(*s, cluster), map[int]bool{}
		for i, f := range found {
			causes[cmp.Or(f.Cause, -i)] = true
		}
		if len(found) < 2 || len(causes) != c.causes {
			t.Errorf("%s: want %d causes in %+v", name, c.causes, found)
		}
	}
}

func unreachable(brokers, tried string) string {
	return "cannot reach any Kafka broker in [" + brokers + "], and will keep retrying: " + tried + ": connect: connection refused"
}

// setReceiverProblems gives every lane one receiver for each problem, named a, b and so on.
func setReceiverProblems(s *api.Status, problems ...string) {
	for k := range s.Lanes {
		for i, problem := range problems {
			s.Lanes[k].Receivers = append(s.Lanes[k].Receivers, api.Receiver{Name: string(rune('a' + i)), Problem: problem})
		}
	}
}

// Programs read "problems" by kind and subject, so linking must not merge the findings.
func TestReceiversWithTheSameErrorKeepTheirOwnFindings(t *testing.T) {
	s, cluster := healthy()
	problem := unreachable("k1:9092", "k1:9092")
	setReceiverProblems(s, problem, problem)
	found := api.Diagnose(*s, cluster)
	if len(found) != 2 {
		t.Fatalf("want one finding for each receiver, got %+v", found)
	}
	for i, name := range []string{"a", "b"} {
		if f := found[i]; f.Kind != "intake" || f.Subject != name || f.Cause != 1 || !strings.Contains(f.Text, problem) {
			t.Errorf("receiver %s: got %+v", name, f)
		}
	}
	if found[0].Brief != "" || found[1].Brief != "Receiver b: same error as receiver a." {
		t.Errorf("the second finding does not refer to the first: %+v", found)
	}
	if groups := (api.Status{Problems: found}).ProblemGroups(); len(groups) != 1 || len(groups[0].Examples) != 1 {
		t.Errorf("want the error once, got %+v", groups)
	}
}

func TestTheReachIsThatOfTheShortestLane(t *testing.T) {
	lane := func(since int64, whole bool) api.Lane {
		return api.Lane{Log: api.Log{Reach: &api.Reach{Since: time.Unix(since, 0), Whole: whole}}}
	}
	lanes := []api.Lane{lane(9, true), lane(5, false), lane(7, false), lane(6, false)}
	if got := api.ReachOf(lanes); got != lanes[2].Log.Reach {
		t.Errorf("got %+v", got)
	}
	if got := api.ReachOf(append(lanes, api.Lane{})); got != nil {
		t.Errorf("with a lane that does not tell: %+v", got)
	}
}

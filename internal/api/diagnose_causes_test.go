package api_test

import (
	"cmp"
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
	for name, c := range map[string]struct {
		hurt   func(*api.Status, *api.Cluster)
		causes int
	}{
		"one server":      {failing("table a: dial tcp db:5432: refused", "table b: dial tcp db:5432: refused"), 1},
		"two servers":     {failing("dial tcp db:5432: refused", "dial tcp other:5432: refused"), 2},
		"two directories": {failing("open /a: permission denied", "open /b: permission denied"), 2},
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

package apiclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"forebay/internal/api"
)

// wellCluster has three nodes. Each votes in all three lanes and leads one.
func wellCluster() api.Cluster {
	c := api.Cluster{Lanes: 3}
	for i := range c.Lanes {
		m := api.Member{Node: fmt.Sprintf("n%d", i+1), Address: fmt.Sprintf("10.0.0.%d:8421", i+1), Wanted: true, Reachable: true}
		for lane := range c.Lanes {
			m.Lanes = append(m.Lanes, api.MemberLane{Lane: lane, Role: api.RoleFollower, Voter: true})
		}
		m.Lanes[i].Role = api.RoleLeader
		c.Members = append(c.Members, m)
	}
	return c
}

// A wait reports what must still happen. A voter that is far behind is not yet healthy. A voter
// that only lacks a few entries in transit is healthy.
func TestWhatIsStillToHappen(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*api.Cluster)
		want   string
	}{
		"all is well":             {func(*api.Cluster) {}, ""},
		"some entries on the way": {func(c *api.Cluster) { c.Members[1].Lanes[2].Behind = 30 }, ""},
		"after a restart":         {func(c *api.Cluster) { c.Members[1].Lanes[2].Behind = 3000 }, "n2 is catching up: it is a voter in 3 of 3 lanes, with 3000 log entries remaining"},
		"one is away":             {func(c *api.Cluster) { c.Members[0].Reachable = false }, "n1 is not responding at 10.0.0.1:8421"},
		"one cannot lead":         {func(c *api.Cluster) { c.Members[0].Problem = "leads nothing: sink files: …" }, "n1: leads nothing: sink files: …"},
		"one leaves":              {func(c *api.Cluster) { c.Members[2].Wanted = false }, "n3 is leaving"},
		"nobody leads":            {func(c *api.Cluster) { c.Members[2].Lanes[2].Role = api.RoleFollower }, "lane 2 has no leader"},
	} {
		cluster := wellCluster()
		c.change(&cluster)
		stage, figures := Goal{AllWell: true}.remaining(cluster)
		if got := stage + figures; !strings.HasPrefix(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestAWaitSaysWhyTheNodeIsOutside(t *testing.T) {
	cluster := wellCluster()
	cluster.Outside, cluster.Problems = true, []string{"it was removed", "lane 0 has no leader"}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(cluster)
	}))
	defer server.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	said := ""
	_, err := New(server.URL, "").Await(ctx, Goal{Out: "n3"}, func(progress string) {
		said = progress
		cancel()
	})
	if want := "n3 is leaving; it was removed"; said != want || !errors.Is(err, ErrWaitEnded) {
		t.Errorf("got %q and %v, want %q", said, err, want)
	}
}

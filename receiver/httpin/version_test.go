package httpin

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheStatusAsksOnlyAnOldClusterToUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSim(t, 0, 1, false)
		problem := func() string { return s.terms[0].Load().writer.Status("web").Problem }
		if got := problem(); got != "" {
			t.Errorf("a new cluster has the problem %q", got)
		}
		time.Sleep(2 * leaderWait)
		if got := problem(); got != unrecorded {
			t.Errorf("a cluster that stays without a version has the problem %q", got)
		}
		s.version.Store(version02)
		if !strings.Contains(problem(), "upgrade") {
			t.Errorf("a cluster of 0.2 has the problem %q", problem())
		}
	})
}

// A node that starts from an old snapshot also takes the cluster's version for 0.3.
func TestALeaderOf04GetsPostsWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSim(t, 0, version03, false)
		s.nodes[2].release.Store(version04)
		s.want(s.send(1, withHeaders(moving("a", 2, 2))), Stored, 2)
		if len(s.lanes[2].records[0].Headers) == 0 {
			t.Error("the record has no headers")
		}
		s.elect(1, 0)
		s.want(s.send(1, mixedPost()), Stored, 2)
	})
}

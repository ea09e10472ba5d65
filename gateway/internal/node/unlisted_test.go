package node

import (
	"fmt"
	"slices"
	"testing"

	"forebay/internal/api"
	"forebay/internal/test/await"
)

// awaitVoters waits until a node sees leaders in all lanes, and that many members with all votes.
func (r *running) awaitVoters(t *testing.T, want int) {
	t.Helper()
	var now api.Cluster
	await.That(t, fmt.Sprintf("%d voters, and leaders", want), func() bool {
		now, _ = r.inCluster().Cluster(t.Context())
		lacksVotes := func(m api.Member) bool { return m.Votes() != 3 }
		return len(now.Members) == want && !slices.ContainsFunc(now.Members, lacksVotes) &&
			now.Leader(0) != "" && now.Leader(1) != "" && now.Leader(2) != ""
	}, func() string { return fmt.Sprintf("%+v", now) })
}

// A node that starts has applied nothing since its snapshot. It must still know the member that it
// needs for a majority.
func TestAStartKnowsAMemberThatNoFileNames(t *testing.T) {
	t.Parallel()
	c := formed(t)
	fourth, address := c.another("n4")
	n4 := fourth.start()
	c.nodes[2].stop()
	c.nodes[0].change(func(n clusterNode) (api.Change, error) { return n.ReplaceMember(t.Context(), "n3", "n4", address) })
	await.That(t, "n1 to have the last change of lane 0", func() bool {
		return slices.Equal(c.nodes[0].votersOfLane0(), []string{"n1", "n2", "n4"})
	})
	c.nodes[0].awaitVoters(t, 3)
	for _, n := range []*running{n4, c.nodes[1], c.nodes[0]} {
		n.stop()
	}
	n4, n1 := fourth.start(), c.places[0].start()
	n1.awaitVoters(t, 3)
	n4.stop()
	n1.stop()
}

// n1 is down while n4 is added and takes the lead of lane 0. So n1 gets its entries from n4,
// of which it has never heard.
func TestANodeLearnsOfAMemberThatWasAddedWhileItWasDown(t *testing.T) {
	t.Parallel()
	c := formed(t)
	c.nodes[0].stop()
	fourth, address := c.another("n4")
	n4 := fourth.start()
	c.nodes[1].change(func(n clusterNode) (api.Change, error) { return n.AddMember(t.Context(), "n4", address) })
	n4.awaitVoters(t, 4)
	for _, node := range []string{"n2", "n3"} {
		n4.change(func(n clusterNode) (api.Change, error) { return n.StepDown(t.Context(), node) })
	}
	await.That(t, "n4 to lead lane 0", func() bool {
		_, lead := n4.localLanes()[0].View()
		return lead != nil
	})
	n1 := c.places[0].start()
	await.That(t, "n1 to get lane 0", func() bool { return slices.Contains(n1.votersOfLane0(), "n4") })
	for _, n := range []*running{n4, n1, c.nodes[1], c.nodes[2]} {
		n.stop()
	}
}

// votersOfLane0 names the voters in this node's own copy of lane 0.
func (r *running) votersOfLane0() (voters []string) {
	lanes := r.localLanes()
	if len(lanes) == 0 {
		return nil
	}
	if l, _ := lanes[0].View(); l != nil {
		for _, m := range l.Members() {
			if m.Voter {
				voters = append(voters, m.Node)
			}
		}
	}
	slices.Sort(voters)
	return voters
}

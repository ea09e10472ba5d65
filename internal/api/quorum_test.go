package api_test

import (
	"errors"
	"strings"
	"testing"

	"forebay/internal/api"
)

// cluster describes members in words such as "n1", "n2 away", "n3 learner", all with two lanes.
func cluster(members ...string) api.Cluster {
	c := api.Cluster{Lanes: 2}
	for _, text := range members {
		name, how, _ := strings.Cut(text, " ")
		m := api.Member{Node: name, Wanted: true, Reachable: how != "away"}
		for lane := range c.Lanes {
			m.Lanes = append(m.Lanes, api.MemberLane{Lane: lane, Voter: how != "learner" && (how != "half" || lane == 0)})
		}
		c.Members = append(c.Members, m)
	}
	return c
}

// in changes a member's replica of a lane.
func in(c api.Cluster, member int, lane uint32, change func(*api.MemberLane)) api.Cluster {
	change(&c.Members[member].Lanes[lane])
	return c
}

func behind(l *api.MemberLane) { l.Behind = 50_000 }

func closed(l *api.MemberLane) { l.Closed = "its log is damaged" }

// A removal is refused if it would leave a lane without a working majority.
func TestWhatARemovalWouldCost(t *testing.T) {
	for _, c := range []struct {
		cluster api.Cluster
		remove  string
		kind    error
		words   string
	}{
		{cluster("n1", "n2", "n3"), "n3", nil, ""},
		{cluster("n1", "n2", "n3 away"), "n3", nil, ""},
		{cluster("n1", "n2", "n3 away"), "n2", api.ErrConflict, "only 1 of the 2 voters in lane 0 would be reachable, so the lane would stall; restore or replace n3 first"},
		{cluster("n1", "n2"), "n1", nil, ""},
		{cluster("n1", "n2 away"), "n1", api.ErrConflict, "only 0 of the 1 voters"},
		{cluster("n1", "n2 learner"), "n1", api.ErrConflict, "no other node has a complete copy of lane 0 yet"},
		{cluster("n1", "n2 half"), "n1", api.ErrConflict, "no other node has a complete copy of lane 1 yet"},
		{cluster("n1", "n2 learner"), "n2", nil, ""},
		{cluster("n1", "n2", "n3", "n4 away", "n5 away"), "n1", api.ErrConflict, "replace n4 and n5 first"},
		{cluster("n1", "n2", "n3", "n4", "n5 away"), "n1", nil, ""},
		{in(cluster("n1", "n2", "n3"), 1, 1, behind), "n3", api.ErrConflict, "without n3 only 1 of 2 nodes would have a complete copy of lane 1; wait for n2 to catch up"},
		{in(cluster("n1", "n2", "n3"), 1, 1, closed), "n3", api.ErrConflict, "without n3 only 1 of 2 nodes would have a complete copy of lane 1; wait for n2"},
		{cluster("n1", "n2 learner", "n3"), "n3", api.ErrConflict, "only 1 of 2 nodes would have a complete copy of lane 0; wait for n2"},
		{in(cluster("n1", "n2", "n3 away"), 1, 0, behind), "n3", nil, ""}, // n2 is needed anyway
		{cluster("n1", "n2 learner", "n3 learner"), "n3", nil, ""},
		{cluster("n1"), "n1", api.ErrConflict, "the only node"},
		{cluster("n1", "n2", "n3"), "n9", api.ErrNotFound, "not a member of this cluster (members: n1, n2, n3)"},
	} {
		err := c.cluster.Removable(c.remove)
		if !errors.Is(err, c.kind) || (err != nil && !strings.Contains(err.Error(), c.words)) {
			t.Errorf("%s of %+v: got %v, want %q", c.remove, c.cluster.Members, err, c.words)
		}
	}
}

// A replacement is checked like a removal, because the new node has an empty disk.
func TestWhatAReplacementWouldCost(t *testing.T) {
	for _, c := range []struct {
		cluster   api.Cluster
		old, node string
		kind      error
		words     string
	}{
		{cluster("n1", "n2", "n3"), "n3", "n4", nil, ""},
		{cluster("n1", "n2", "n3 away"), "n3", "n4", nil, ""},
		{cluster("n1", "n2", "n3 away"), "n3", "n3", nil, ""},
		{cluster("n1", "n2", "n3 learner"), "n3", "n3", nil, ""},
		{cluster("n1", "n2 away", "n3"), "n3", "n4", api.ErrConflict, "only 1 of the 2 voters in lane 0 would be reachable, so the lane would stall; restore or replace n2 first"},
		{cluster("n1", "n2 away", "n3"), "n3", "n3", api.ErrConflict, "restore or replace n2 first"},
		{cluster("n1", "n2 learner", "n3"), "n3", "n4", api.ErrConflict, "wait for n2 to catch up"},
		{cluster("n1"), "n1", "n4", nil, ""},
		{cluster("n1"), "n1", "n1", api.ErrConflict, "cannot replace n1 with an empty disk because it is the only node, so no other node has a copy of its data"},
		{cluster("n1", "n2"), "n9", "n4", api.ErrNotFound, "not a member of this cluster"},
	} {
		err := c.cluster.Replaceable(c.old, c.node)
		if !errors.Is(err, c.kind) || (err != nil && !strings.Contains(err.Error(), c.words)) {
			t.Errorf("%s by %s in %+v: got %v, want %q", c.old, c.node, c.cluster.Members, err, c.words)
		}
	}
}

package membership

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"

	"forebay/gateway/internal/cluster/forward"
	"forebay/internal/api"
	"forebay/replicate"
	"forebay/replicate/peer"
)

// laneMembers asks a lane's leader for the lane's members.
var laneMembers = forward.New("members", ledLane.members)

func (led ledLane) members(context.Context, struct{}) ([]replicate.Member, error) {
	l, _, err := led.own.Leading()
	if err != nil {
		return nil, err
	}
	return l.Members(), nil
}

// group is a lane's leader and members.
type group struct {
	lane    uint32
	leader  string
	members []replicate.Member
}

// groupOf describes a lane as its leader reports it, or else by this node's copy.
func groupOf(number uint32, own Lane, all Reports) group {
	g := group{lane: number}
	if l, _ := own.View(); l != nil {
		g.leader, g.members = l.Status().Leader, l.Members()
	}
	if leader := leaderOf(number, all); leader != "" {
		g.leader = leader
		if in := all[leader].Lanes[number].Members; len(in) > 0 {
			g.members = in
		}
	}
	return g
}

// recordedRoster returns the roster and the cluster's version. They come from the report of lane
// 0's leader, or else from this node's copy.
func (m *Manager) recordedRoster(all Reports) (roster, string, error) {
	if first := all[leaderOf(0, all)]; first.Roster != nil {
		return first.Roster, first.Version, nil
	}
	l, err := m.node.Lanes()[0].Opened()
	if err != nil {
		return nil, "", err
	}
	r, err := readRoster(l)
	return r, l.ClusterVersion().String(), err
}

// Cluster lists the members, with the state of each in each lane.
func (m *Manager) Cluster(ctx context.Context) (api.Cluster, error) {
	if _, err := m.node.Lane(0); err != nil {
		return api.Cluster{}, err
	}
	c, err := m.cluster(m.reports(ctx))
	if err != nil {
		return c, err
	}
	c.Problems = append(c.Problems, m.outsiders(c)...)
	// An operator who sees a single member may stop the node at once and remove [cluster]. So the
	// mark must be set before this returns.
	if len(c.Members) == 1 {
		if err := m.MarkIfAlone(); err != nil {
			c.Problems = append(c.Problems, err.Error())
		}
	}
	return c, nil
}

// cluster builds the answer of Cluster from reports.
func (m *Manager) cluster(all Reports) (api.Cluster, error) {
	c := api.Cluster{
		Gateway: m.config.Node.Gateway, LogID: m.logID(), Node: m.config.Node.ID,
		Lanes: uint32(len(m.node.Lanes())), Members: []api.Member{}, Problems: []string{},
	}
	recorded, version, err := m.recordedRoster(all)
	if err != nil {
		return c, err
	}
	c.Version = version
	nodes := map[string]bool{}
	for node := range recorded {
		nodes[node] = true
	}
	var groups []group
	for k, own := range m.node.Lanes() {
		g := groupOf(uint32(k), own, all)
		groups = append(groups, g)
		for _, member := range g.members {
			nodes[member.Node] = true
		}
		if g.leader == "" {
			c.Problems = append(c.Problems, fmt.Sprintf("lane %d has no leader, so its partitions are stalled until more than half of its voters are reachable", g.lane))
		} else if s := all[g.leader]; int(g.lane) < len(s.Lanes) && s.Lanes[g.lane].Waits != "" {
			c.Problems = append(c.Problems, s.Lanes[g.lane].Waits)
		}
	}
	peers := map[string]peer.Status{}
	for _, p := range m.node.Hub().Peers() {
		peers[p.Node] = p
	}
	for _, node := range slices.Sorted(maps.Keys(nodes)) {
		e, wanted := recorded[node]
		member := m.member(node, peers[node], all)
		member.Wanted = (wanted || recorded == nil) && e.Until == ""
		// The roster comes before cluster.listen, which need not be where the others reach a node.
		member.Address = cmp.Or(m.listed()[node], e.Address, member.Address)
		for _, g := range groups {
			member.Lanes = append(member.Lanes, g.replicaOf(node, member.Incarnation, all))
			member.Lanes[g.lane].Preferred = recorded.preferredOf(g.lane) == node
		}
		member.Problem = cmp.Or(member.Problem, problemOf(member, all[node]))
		c.Members = append(c.Members, member)
	}
	if reason := m.selfReason(); reason != "" {
		if leaderOf(0, all) == "" { // this node's log has been stale since it left
			c.Problems = nil
			c.Members = slices.DeleteFunc(c.Members, func(member api.Member) bool { return member.Node == c.Node })
		}
		// A waiting client shows the first problem as the reason.
		c.Problems, c.Outside = append([]string{reason}, c.Problems...), true
	}
	return c, nil
}

// problemOf says what keeps a reachable node from doing its part, or returns "".
func problemOf(member api.Member, s Report) string {
	for _, l := range member.Closed() {
		return fmt.Sprintf("lane %d is not open: %s", l.Lane, l.Closed)
	}
	if s.Declines != "" {
		return "not leading any lane: " + s.Declines
	}
	for k, r := range s.Lanes {
		if r.Declines != "" {
			return fmt.Sprintf("cannot lead lane %d: %s", k, r.Declines)
		}
	}
	return ""
}

// member describes a node, without its lanes.
func (m *Manager) member(node string, p peer.Status, all Reports) api.Member {
	member := api.Member{Node: node, Address: m.addressOf(node)}
	if node == m.config.Node.ID {
		member.Reachable, member.Release = true, m.release
		incarnation := m.node.Hub().ID().Incarnation
		member.Incarnation = hex.EncodeToString(incarnation[:])
		return member
	}
	_, answers := all[node]
	member.Reachable, member.Release, member.Problem = p.Reachable && answers, p.Release, p.LastError
	member.ClockSkewMs = p.Skew.Milliseconds()
	if !p.Since.IsZero() {
		member.Since = new(p.Since.UTC())
	}
	if p.Reachable && !answers {
		outside := m.whyOutside(identityOf(p))
		member.Problem = cmp.Or(p.LastError, outside, "the node is not reporting its state")
	}
	if p.Incarnation != [16]byte{} {
		member.Incarnation = hex.EncodeToString(p.Incarnation[:])
	}
	if p.Twin {
		member.Problem = "two processes are running with this node ID"
	}
	return member
}

// replicaOf describes a node's replica of the lane.
func (g group) replicaOf(node, incarnation string, all Reports) api.MemberLane {
	member := api.MemberLane{Lane: g.lane, Role: api.RoleAbsent}
	for _, in := range g.members {
		if in.Node != node {
			continue
		}
		member.Role = api.RoleLearner
		if in.Voter {
			member.Role = api.RoleFollower
			member.Voter = incarnation == "" || incarnation == hex.EncodeToString(in.Incarnation[:]) || in.Incarnation == [16]byte{}
		}
	}
	if node == g.leader {
		member.Role = api.RoleLeader
	}
	s, answers := all[node]
	switch {
	case !answers:
	case int(g.lane) >= len(s.Lanes):
		member.Closed = "the node is starting"
	case s.Lanes[g.lane].Role == "":
		member.Closed = cmp.Or(s.Lanes[g.lane].Closed, "the node's log is not open")
	default:
		r := s.Lanes[g.lane]
		member.Last, member.Applied, member.Term = r.Last, r.Applied, r.Term
		if first, led := all[g.leader]; led && int(g.lane) < len(first.Lanes) && first.Lanes[g.lane].Last > r.Last {
			member.Behind = first.Lanes[g.lane].Last - r.Last
		}
	}
	return member
}

// logID gives the id that all lanes share, or "" while no formed lane is open.
func (m *Manager) logID() (id string) {
	for _, own := range m.node.Lanes() {
		if l, _ := own.View(); l != nil {
			if identity, formed := l.Identity(); formed {
				id = identity.LogID.String()
			}
		}
	}
	return id
}

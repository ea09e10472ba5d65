package api

import (
	"fmt"
	"slices"
	"strings"
)

// Removable refuses a removal that would stop a lane. The error says what to do instead.
func (c Cluster) Removable(node string) error {
	if _, err := c.Member(node); err != nil {
		return err
	}
	if len(c.Members) == 1 {
		return conflict("cannot remove %s because it is the only node; if you no longer need it, stop it", node)
	}
	return c.sparableEverywhere(node)
}

// Replaceable refuses what Removable refuses: unhealthy nodes must be replaced before healthy
// ones. But a cluster's only node may be replaced by another, because the new node gets everything
// before the old one leaves.
func (c Cluster) Replaceable(old, node string) error {
	if _, err := c.Member(old); err != nil {
		return err
	}
	if len(c.Members) == 1 {
		if old == node {
			return conflict("cannot replace %s with an empty disk because it is the only node, so no other node has a copy of its data", node)
		}
		return nil
	}
	return c.sparableEverywhere(old)
}

func (c Cluster) sparableEverywhere(node string) error {
	for lane := range c.Lanes {
		if err := c.Sparable(lane, node); err != nil {
			return err
		}
	}
	return nil
}

// maxLag is how many entries a node may lack and still count as having the log. Under load some
// are always in transit, and this many arrive within about a second.
const maxLag = 1000

// Sparable refuses to take a node out of a lane unless a majority of the remaining nodes can go
// on. Such a node votes, answers and has the log.
//
// If the leaving node is away or lacks the log, nodes that are still catching up lose nothing by
// its removal. In that case only the voters count, and their lag is ignored.
func (c Cluster) Sparable(lane uint32, node string) error {
	leaving, err := c.Member(node)
	if err != nil {
		return err
	}
	contributes := leaving.Reachable && leaving.has(lane)
	stay, able := 0, 0
	var away, behind []string
	for _, m := range c.Members {
		needed := m.counts(lane) || (contributes && m.Wanted)
		if m.Node == node || !needed {
			continue
		}
		stay++
		switch at := m.in(lane); {
		case !m.Reachable:
			away = append(away, m.Node)
		case at.Closed != "" || (contributes && !m.has(lane)):
			behind = append(behind, m.Node)
		default:
			able++
		}
	}
	switch {
	case able*2 > stay:
		return nil
	case len(away) > 0:
		return conflict("without %s only %d of the %d voters in lane %d would be reachable, so the lane would stall; restore or replace %s first",
			node, able, stay, lane, strings.Join(away, " and "))
	case able == 0:
		return conflict("no other node has a complete copy of lane %d yet; wait until another node has caught up (see `forebay operator peers`)", lane)
	}
	return conflict("without %s only %d of %d nodes would have a complete copy of lane %d; wait for %s to catch up (see `forebay operator peers`)",
		node, able, stay, lane, strings.Join(behind, " and "))
}

// Member returns a member by its id. If there is none, the error is an ErrNotFound.
func (c Cluster) Member(node string) (Member, error) {
	names := make([]string, len(c.Members))
	for i, m := range c.Members {
		if m.Node == node {
			return m, nil
		}
		names[i] = m.Node
	}
	return Member{}, kindError{ErrNotFound, fmt.Sprintf("%s is not a member of this cluster (members: %s)", node, strings.Join(names, ", "))}
}

// Leader returns the node that leads a lane, or "" if there is none.
func (c Cluster) Leader(lane uint32) string {
	for _, m := range c.Members {
		if m.in(lane).Role == RoleLeader {
			return m.Node
		}
	}
	return ""
}

// Votes returns the number of lanes in which the member's vote counts.
func (m Member) Votes() int {
	n := 0
	for _, l := range m.Lanes {
		if l.Voter {
			n++
		}
	}
	return n
}

// Closed returns the replicas that are not open although the member runs.
func (m Member) Closed() []MemberLane {
	return slices.DeleteFunc(slices.Clone(m.Lanes), func(l MemberLane) bool { return l.Closed == "" })
}

// in returns the member's replica of a lane.
func (m Member) in(lane uint32) MemberLane {
	for _, l := range m.Lanes {
		if l.Lane == lane {
			return l
		}
	}
	return MemberLane{Lane: lane, Role: RoleAbsent}
}

// counts tells whether the member counts towards the lane's majority. It does even if its data
// directory is lost.
func (m Member) counts(lane uint32) bool {
	at := m.in(lane)
	return at.Voter || at.Role == RoleFollower || at.Role == RoleLeader
}

// has tells whether the member votes in the lane and has its log.
func (m Member) has(lane uint32) bool {
	at := m.in(lane)
	return at.Voter && at.Closed == "" && at.Behind <= maxLag
}

// kindError matches a sentinel error, but leaves the sentinel's text out of its message.
type kindError struct {
	kind  error
	words string
}

func (w kindError) Error() string { return w.words }

func (w kindError) Unwrap() error { return w.kind }

func conflict(format string, args ...any) error {
	return kindError{ErrConflict, fmt.Sprintf(format, args...)}
}

package api

import (
	"errors"
	"strings"
	"time"
)

// ErrAlone is the answer of a node without [cluster] to a question about the cluster (404).
var ErrAlone = errors.New("this node is not part of a cluster: its configuration has no [cluster] section")

// Cluster is the response of /api/v1/cluster. It lists the members and the state of their replicas.
type Cluster struct {
	Gateway string `json:"gateway"`
	LogID   string `json:"logId"`
	// Version is the newest minor version that all nodes support, such as "0.2". Nodes with a later
	// version write nothing that this version cannot read.
	Version string `json:"version"`
	// Node is the responding node.
	Node    string   `json:"node"`
	Lanes   uint32   `json:"lanes"`
	Members []Member `json:"members"`
	// Problems contains messages for an operator, and is empty if the cluster is healthy. A message
	// about one node starts with that node's name.
	Problems []string `json:"problems"`
	// Outside is true if Node is not a member, because it is waiting to be added or has been
	// removed or replaced.
	Outside bool `json:"outside,omitempty"`
}

// AboutNode makes an entry of Cluster.Problems about one node. what follows the node's name.
func AboutNode(node, what string) string { return node + " " + what }

// ProblemsBeginningWith returns the problems that AboutNode has made for one node. It goes by the
// text, because that is all that a node of 0.2 sends.
func (c Cluster) ProblemsBeginningWith(node string) (problems []string) {
	for _, problem := range c.Problems {
		if strings.HasPrefix(problem, AboutNode(node, "")) {
			problems = append(problems, problem)
		}
	}
	return problems
}

// Member is one node of the cluster.
type Member struct {
	Node    string `json:"node"`
	Address string `json:"address"`
	// Wanted is false for a member that is being removed.
	Wanted bool `json:"wanted"`
	// Reachable is true if the responding node can reach this member. Since is the time at which
	// that last changed.
	Reachable bool       `json:"reachable"`
	Since     *time.Time `json:"since"`
	Release   string     `json:"release"`
	// Incarnation identifies the member's data directory. A directory that has been emptied is
	// assigned a new incarnation.
	Incarnation string `json:"incarnation"`
	// ClockSkewMs is the number of milliseconds by which the member's clock is ahead of the
	// responding node's clock.
	ClockSkewMs int64        `json:"clockSkewMs"`
	Problem     string       `json:"problem"`
	Lanes       []MemberLane `json:"lanes"`
}

// MemberWell is the state of a member that is reachable and votes in all lanes.
const MemberWell = "well"

// State describes the member's health in one or two words.
func (m Member) State() string {
	switch {
	case !m.Wanted:
		return "leaving"
	case !m.Reachable:
		return "away"
	case len(m.Closed()) > 0:
		return "lane closed"
	case m.Votes() < len(m.Lanes) || len(m.Lanes) == 0:
		return "catching up"
	}
	return MemberWell
}

// Roles of a replica in its lane.
const (
	RoleLeader   = "leader"
	RoleFollower = "follower"
	RoleLearner  = "learner" // gets the log, and has no vote yet
	RoleAbsent   = "absent"
	RoleClosed   = "closed" // the node runs, but is still opening or repairing the lane
)

// MemberLane describes a member's replica of one lane, as seen by the lane's leader.
type MemberLane struct {
	Lane uint32 `json:"lane"`
	Role string `json:"role"`
	// Voter is true if the member can vote in this lane. This requires the member to run on the
	// same data directory that was made a voter.
	Voter bool `json:"voter"`
	// Closed explains why the replica of a running member is not open, in which case its numeric
	// fields are unknown. It is "" if the replica is open.
	Closed string `json:"closed,omitempty"`
	// Preferred is true if this member leads the lane whenever the member is healthy.
	Preferred bool   `json:"preferred"`
	Last      uint64 `json:"last"`
	Applied   uint64 `json:"applied"`
	// Behind is the number of log entries that the replica has not received.
	Behind uint64 `json:"behind"`
	Term   uint64 `json:"term"`
}

// Change describes what a command did and what the cluster will do next automatically.
type Change struct {
	Did  string   `json:"did"`
	Then []string `json:"then"`
	// Warning explains why the change may not have the intended effect, and what to do in that
	// case.
	Warning string `json:"warning,omitempty"`
}

// MemberAddition is the request body of cluster/add.
type MemberAddition struct {
	Node    string `json:"node"`
	Address string `json:"address"`
}

// MemberName is the request body of cluster/remove and cluster/step-down.
type MemberName struct {
	Node string `json:"node"`
}

// MemberReplacement is the request body of cluster/replace.
type MemberReplacement struct {
	Old     string `json:"old"`
	Node    string `json:"node"`
	Address string `json:"address"`
}

// LeadTransfer is the request body of cluster/transfer. Lane is required and does not default to 0.
type LeadTransfer struct {
	Lane *uint32 `json:"lane"`
	To   string  `json:"to"`
}

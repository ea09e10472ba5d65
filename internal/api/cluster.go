package api

import (
	"errors"
	"strings"
	"time"
)

// ErrAlone is the answer of a node without [cluster] to a question about the cluster (404).
var ErrAlone = errors.New("this node is by itself: its configuration has no [cluster]")

// Cluster is /api/v1/cluster: the members, and the state of their replicas.
type Cluster struct {
	Gateway string `json:"gateway"`
	LogID   string `json:"logId"`
	// Version is the newest minor version that all nodes know, such as "0.2". Later versions write
	// nothing that it cannot read.
	Version string `json:"version"`
	// Node is the one that answered.
	Node    string   `json:"node"`
	Lanes   uint32   `json:"lanes"`
	Members []Member `json:"members"`
	// Problems holds sentences for an operator. It is empty when all is well. A sentence about one
	// node begins with its name.
	Problems []string `json:"problems"`
	// Outside is true if Node is not a member: it waits to be added, or was removed or replaced.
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
	// Reachable tells whether the answering node can reach it. Since is when that last changed.
	Reachable bool       `json:"reachable"`
	Since     *time.Time `json:"since"`
	Release   string     `json:"release"`
	// Incarnation identifies its data directory. An emptied directory gets a new one.
	Incarnation string `json:"incarnation"`
	// ClockSkewMs is how far its clock is ahead of the answering node's.
	ClockSkewMs int64        `json:"clockSkewMs"`
	Problem     string       `json:"problem"`
	Lanes       []MemberLane `json:"lanes"`
}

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
	return "well"
}

// Roles of a replica in its lane.
const (
	RoleLeader   = "leader"
	RoleFollower = "follower"
	RoleLearner  = "learner" // gets the log, and has no vote yet
	RoleAbsent   = "absent"
	RoleClosed   = "closed" // the node runs, but is still opening or repairing the lane
)

// MemberLane is a member's replica of one lane, as the lane's leader sees it.
type MemberLane struct {
	Lane uint32 `json:"lane"`
	Role string `json:"role"`
	// Voter is true if its vote counts. That needs the same data directory that was given the
	// vote.
	Voter bool `json:"voter"`
	// Closed tells why a running member's replica is not open. Its figures are then unknown. It is
	// "" when the replica is open.
	Closed string `json:"closed,omitempty"`
	// Preferred is true if this member leads the lane whenever it is healthy.
	Preferred bool   `json:"preferred"`
	Last      uint64 `json:"last"`
	Applied   uint64 `json:"applied"`
	// Behind is how many entries it lacks.
	Behind uint64 `json:"behind"`
	Term   uint64 `json:"term"`
}

// Change describes what a command did, and what the cluster does next by itself.
type Change struct {
	Did  string   `json:"did"`
	Then []string `json:"then"`
	// Warning says why the change may not have the effect that was meant, and what to do then.
	Warning string `json:"warning,omitempty"`
}

// MemberAddition is the body of cluster/add.
type MemberAddition struct {
	Node    string `json:"node"`
	Address string `json:"address"`
}

// MemberName is the body of cluster/remove and cluster/step-down.
type MemberName struct {
	Node string `json:"node"`
}

// MemberReplacement is the body of cluster/replace.
type MemberReplacement struct {
	Old     string `json:"old"`
	Node    string `json:"node"`
	Address string `json:"address"`
}

// LeadTransfer is the body of cluster/transfer. Lane is required: there is no default of 0.
type LeadTransfer struct {
	Lane *uint32 `json:"lane"`
	To   string  `json:"to"`
}

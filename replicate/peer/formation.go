package peer

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Plan describes the lanes to form. Its members, in order, are the voters in each lane's first
// entry. All nodes that form by one plan therefore write the same entry.
type Plan struct {
	Lanes   uint32   `json:"lanes"`
	Members []Member `json:"members"` // sorted by node id
}

// incarnation returns the data directory that the plan names for a node.
func (p *Plan) incarnation(node string) (Hex16, bool) { return incarnationIn(p.Members, node) }

func incarnationIn(members []Member, node string) (Hex16, bool) {
	for _, m := range members {
		if m.Node == node {
			return m.Incarnation, true
		}
	}
	return Hex16{}, false
}

// Action is what a node does at its start.
type Action int

// The actions that Decide returns.
const (
	// Wait means: ask again. The decision names the nodes and the reason.
	Wait Action = iota
	// Form means: write Plan to disk, publish it in the Description, then create each lane that
	// never existed. A lane that existed and is missing is lost, not new. The owner of the data
	// directory must tell the two apart.
	Form
	// Join means: form nothing, and start the lanes with empty logs. Their leaders fill them.
	Join
	// Start means: the lanes exist, so continue with their contents.
	Start
	// Refuse means: exit with the reason, because waiting does not help.
	Refuse
)

// String names the action in logs.
func (a Action) String() string {
	return [...]string{"wait", "form", "join", "start", "refuse"}[a]
}

// Decision is what a node does at its start, and why.
type Decision struct {
	Action Action
	// Plan is set with Form only.
	Plan *Plan
	// Lanes is the number of lanes, set with Form, Join and Start. It is 0 while unknown.
	Lanes uint32
	// For lists the nodes to wait for.
	For []string
	// Words explain the decision to an operator.
	Words string
}

// Self is what a node knows about itself when it decides.
type Self struct {
	Member
	Description
	// Address is Config.Address.
	Address string
}

// arguments returns this node's arguments for a command that adds it to the cluster.
func (s Self) arguments() string { return Arguments(s.Node, s.Address) }

// Decide says what a node does at its start. It is pure.
//
// before and now are two rounds of answers from all other listed nodes. Every request of now must
// have been sent after the last answer of before arrived. before is nil in the first round.
// DESIGN.md shows why no formation can lose a committed entry.
func Decide(self Self, before, now map[string]Answer) Decision {
	switch {
	case self.Plan != nil:
		return resumeFormation(self)
	case self.Formed():
		return Decision{Action: Start, Lanes: self.Lanes, Words: "the lanes already exist"}
	}
	if formed := formedAmong(now); len(formed) > 0 {
		return joinOrFollow(self, formed)
	}
	listed := listOf(self)
	if !slices.Contains(self.Listed, self.Node) && len(self.Listed) > 0 {
		return Decision{Action: Wait, For: self.Listed, Words: fmt.Sprintf(
			"this node, %s, is not among the nodes in cluster.peers (%s), so it is waiting to be added: "+
				"on one of those nodes, run `forebay operator add %s` or `forebay operator replace OLD %s`",
			self.Node, strings.Join(self.Listed, ", "), self.arguments(), self.arguments())}
	}
	if d, wait := waitForAll(self, listed, now); wait {
		return d
	}
	lanes, d := lanesOf(self, listed, now)
	if lanes == 0 {
		return d
	}
	for _, node := range listed {
		was, asked := before[node]
		if node != self.Node && (!asked || was.Err != nil || was.Formed() || was.Incarnation != now[node].Incarnation) {
			return Decision{
				Action: Wait, For: []string{node},
				Words: "all nodes are empty; checking again to confirm that they were all empty at the same time",
			}
		}
	}
	plan := &Plan{Lanes: lanes}
	for _, node := range listed {
		member := self.Member
		if node != self.Node {
			member = now[node].Member
		}
		plan.Members = append(plan.Members, member)
	}
	return Decision{Action: Form, Plan: plan, Lanes: lanes, Words: fmt.Sprintf(
		"all nodes (%s) are empty; forming a cluster with %d lanes", strings.Join(listed, ", "), lanes)}
}

// resumeFormation decides for a node with a plan on its disk. The node has either formed all its
// lanes, or was stopped while forming them.
func resumeFormation(self Self) Decision {
	if mine, in := self.Plan.incarnation(self.Node); !in || mine != self.Incarnation {
		return Decision{Action: Refuse, Words: fmt.Sprintf(
			"the formation plan in the data directory does not belong to %s, so the directory mixes files from two data directories; "+
				"empty it, and the cluster will bring the node up to date again",
			self.Identity())}
	}
	if self.Lanes != 0 && self.Lanes != self.Plan.Lanes {
		return Decision{Action: Refuse, Words: lanesDiffer(self.Plan.Lanes, self.Lanes)}
	}
	whole := uint32(len(self.Empty)) >= self.Plan.Lanes && !slices.Contains(self.Empty, true)
	if whole {
		return Decision{Action: Start, Lanes: self.Plan.Lanes, Words: "the lanes already exist"}
	}
	return Decision{
		Action: Form, Plan: self.Plan, Lanes: self.Plan.Lanes,
		Words: "resuming an interrupted cluster formation",
	}
}

func lanesDiffer(theirs, ours uint32) string {
	return fmt.Sprintf("the cluster was formed with %d lanes, but cluster.lanes is %d; omit cluster.lanes, or set it to %d", theirs, ours, theirs)
}

// formedAmong returns the nodes that have a cluster or are forming one, sorted by id.
func formedAmong(answers map[string]Answer) []Answer {
	var formed []Answer
	for _, node := range slices.Sorted(maps.Keys(answers)) {
		if a := answers[node]; a.Err == nil && a.Formed() {
			formed = append(formed, a)
		}
	}
	return formed
}

// joinOrFollow decides for an empty node that has found a cluster.
func joinOrFollow(self Self, formed []Answer) Decision {
	var cluster, of string
	var lanes uint32
	for _, a := range formed {
		if a.Cluster != "" && cluster != "" && a.Cluster != cluster {
			return Decision{Action: Refuse, Words: fmt.Sprintf(
				"cluster.peers lists nodes from different clusters: %s and %s have log IDs %s and %s", of, a.Node, cluster, a.Cluster)}
		}
		if a.Cluster != "" {
			cluster, of = a.Cluster, a.Node
		}
		theirs := a.Lanes
		if a.Plan != nil {
			theirs = a.Plan.Lanes
		}
		lanes = max(lanes, theirs)
		if theirs != 0 && self.Lanes != 0 && theirs != self.Lanes {
			return Decision{Action: Refuse, Words: lanesDiffer(theirs, self.Lanes)}
		}
	}
	for _, a := range formed {
		if a.Plan == nil {
			continue
		}
		// The recorded members override the plan: the node may have been replaced since.
		if recorded, is := incarnationIn(a.Members, self.Node); a.Members != nil &&
			(!is || recorded != self.Incarnation) {
			continue
		}
		if mine, in := a.Plan.incarnation(self.Node); in && mine == self.Incarnation {
			return Decision{
				Action: Form, Plan: a.Plan, Lanes: a.Plan.Lanes,
				Words: fmt.Sprintf("node %s is forming a cluster that includes this node; following its formation plan", a.Node),
			}
		}
	}
	words := fmt.Sprintf("node %s already belongs to a cluster, whose leader will bring this node up to date", formed[0].Node)
	if !knownToAny(self.Node, formed) {
		words = fmt.Sprintf("node %s belongs to a cluster that does not include %s; waiting for `forebay operator add %s` to be run on that node", formed[0].Node, self.Node, self.arguments())
	}
	return Decision{Action: Join, Lanes: lanes, Words: words}
}

func knownToAny(node string, formed []Answer) bool {
	for _, a := range formed {
		if _, in := incarnationIn(a.Members, node); in {
			return true
		}
		if a.Plan != nil {
			if _, in := a.Plan.incarnation(node); in {
				return true
			}
		}
	}
	return false
}

// listOf returns the listed nodes, sorted. A node that lists none is alone.
func listOf(self Self) []string {
	if len(self.Listed) == 0 {
		return []string{self.Node}
	}
	return sorted(self.Listed)
}

func sorted(nodes []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(nodes)))
}

// waitForAll reports whether to wait: a node does not answer, or lists different peers.
func waitForAll(self Self, listed []string, now map[string]Answer) (Decision, bool) {
	d := Decision{Action: Wait}
	var why, missing []string
	for _, node := range listed {
		if node == self.Node {
			continue
		}
		a, asked := now[node]
		switch {
		case !asked || a.Err != nil:
			why = append(why, whyNoAnswer(node, a.Err))
			if refusal := new(Refusal); !errors.As(a.Err, &refusal) {
				missing = append(missing, node)
			}
		case !slices.Equal(sorted(a.Listed), listed):
			why = append(why, fmt.Sprintf("node %s lists the peers %s, but this node lists %s: use the same cluster.peers on all nodes",
				node, strings.Join(sorted(a.Listed), ", "), strings.Join(listed, ", ")))
		default:
			continue
		}
		d.For = append(d.For, node)
	}
	d.Words = "this node has no log yet, and is waiting for all nodes in cluster.peers so that they can form a cluster"
	if len(missing) > 0 {
		d.Words += ": start Forebay on " + strings.Join(missing, " and ") + ", or correct cluster.peers"
	}
	d.Words += "; `forebay operator peers --wait` returns once the cluster has formed. Waiting for: " + strings.Join(why, "; ")
	return d, len(why) > 0
}

func whyNoAnswer(node string, err error) string {
	var refusal *Refusal
	switch {
	case err == nil:
		return node + " has not been contacted yet"
	case errors.As(err, &refusal):
		return refusal.Error()
	default:
		return err.Error()
	}
}

// lanesOf returns the number of lanes to form. All nodes that configure a number must agree. If
// none does, there is one lane per node. With 0 it returns a decision to wait.
func lanesOf(self Self, listed []string, now map[string]Answer) (uint32, Decision) {
	lanes, by := self.Lanes, self.Node
	for _, node := range listed {
		a := now[node]
		switch {
		case node == self.Node || a.Lanes == 0 || a.Lanes == lanes:
		case lanes == 0:
			lanes, by = a.Lanes, node
		default:
			return 0, Decision{Action: Wait, For: []string{node}, Words: fmt.Sprintf(
				"node %s has cluster.lanes = %d, but node %s has %d: use the same value on all nodes", by, lanes, node, a.Lanes)}
		}
	}
	if lanes == 0 {
		lanes = uint32(len(listed))
	}
	return lanes, Decision{}
}

package membership

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"forebay/replicate"
)

// returnDelay is how long the preferred leader must be able to lead before it gets the lead back.
const returnDelay = 5 * time.Second

// placeLead moves the lead away from this node if it should not lead. Otherwise it returns the
// lead to the preferred node, after returnDelay.
func (r *reconciler) placeLead(term context.Context, wanted roster, all Reports, caughtUp func(string) bool) error {
	c := r.candidates(r.lane, wanted)
	to := c.best(all, caughtUp)
	urgent := all[c.self].Declines != "" || (!all[c.self].Changing && !c.hasAllSinks(all[c.self]) && c.hasAllSinks(all[to]))
	if to == "" || to == c.self || (!urgent && to != wanted.preferredOf(r.number)) {
		r.ableSince = time.Time{}
		return nil
	}
	if r.ableSince.IsZero() {
		r.ableSince = time.Now()
	}
	if !urgent && time.Since(r.ableSince) < returnDelay {
		return nil
	}
	r.ableSince = time.Time{}
	return r.handOver(term, to)
}

// giveAway hands over a lead that this node cannot use. It does not ask the leader of lane 0 for
// the roster, because this node may be that leader. It uses the recorded roster, or else the
// lane's members.
func (r *reconciler) giveAway(term context.Context, all Reports, caughtUp func(string) bool) error {
	if r.previousLast == 0 {
		return nil // only the next check can tell who is caught up
	}
	wanted, _, err := r.recordedRoster(all)
	if err != nil {
		return err
	}
	if wanted == nil {
		wanted = rosterOf(r.lane.Members())
	}
	to := r.candidates(r.lane, wanted).readySuccessor(all, caughtUp)
	if to == "" {
		return nil
	}
	return r.handOver(term, to)
}

// candidates holds the facts from which a leader chooses the next one. Its methods are pure, and
// return "" if no node fits.
type candidates struct {
	self    string
	lane    uint32
	wanted  roster
	members []replicate.Member
	sinks   []string // that the lane's log knows
}

func (led ledLane) candidates(l *replicate.Lane, wanted roster) candidates {
	c := candidates{self: led.config.Node.ID, lane: led.number, wanted: wanted, members: l.Members()}
	for _, sink := range l.Sinks() {
		c.sinks = append(c.sinks, sink.Name)
	}
	return c
}

// best names the node that should lead: the first able one by id, starting at the preferred one.
// Nodes that have all sinks come first. Another node must also pass fit.
func (c candidates) best(all Reports, fit func(string) bool) string {
	nodes := slices.Sorted(maps.Keys(c.wanted))
	from := max(0, slices.Index(nodes, c.wanted.preferredOf(c.lane)))
	for _, withAllSinks := range []bool{true, false} {
		for i := range nodes {
			node := nodes[(from+i)%len(nodes)]
			r, reported := all[node]
			willing := reported && r.declines(c.lane) == "" && c.wanted[node].Until == ""
			if willing && votes(c.members, node) && (node == c.self || fit(node)) && c.hasAllSinks(r) == withAllSinks {
				return node
			}
		}
	}
	return ""
}

// successor is best for a leader that must give the lead up. It falls back on nodes that were told
// to step down.
func (c candidates) successor(all Reports, fit func(string) bool) string {
	if to := c.best(all, fit); to != "" {
		return to
	}
	awake := maps.Clone(all)
	for node, r := range awake {
		if r.Rests && node != c.self {
			r.Declines = ""
			awake[node] = r
		}
	}
	return c.best(awake, fit)
}

// readySuccessor prefers a successor that can take the lead at once. It falls back on one whose
// copy is open.
func (c candidates) readySuccessor(all Reports, caughtUp func(string) bool) string {
	ready := func(node string) bool { return caughtUp(node) && all[node].Lanes[c.lane].Elects }
	open := func(node string) bool {
		lanes := all[node].Lanes
		return len(lanes) > int(c.lane) && lanes[c.lane].Closed == ""
	}
	return cmp.Or(c.successor(all, ready), c.successor(all, open))
}

// hasAllSinks tells whether a node has configured all sinks that the log knows. During a rolling
// change, such nodes lead (HARD-CASES 16).
func (c candidates) hasAllSinks(r Report) bool {
	return !slices.ContainsFunc(c.sinks, func(sink string) bool { return !slices.Contains(r.Sinks, sink) })
}

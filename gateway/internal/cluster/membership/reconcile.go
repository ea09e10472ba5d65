package membership

import (
	"context"
	"errors"
	"fmt"
	"time"

	"forebay/internal/api"
	"forebay/replicate"
	"forebay/replicate/peer"
	"forebay/replicate/state"
)

// reconciler brings one lane's members and its lead in line with the roster, for one term.
type reconciler struct {
	ledLane
	lane *replicate.Lane
	// previousLast is the leader's last index at the previous check. A node that has it is caught
	// up.
	previousLast uint64
	// ableSince is the time since which the preferred leader could have taken over.
	ableSince time.Time
}

// Reconcile checks a lane at each Interval, and makes at most one change each time. The lane's
// leader runs it until its term ends. l is the open copy of own.
func (m *Manager) Reconcile(term context.Context, number uint32, own Lane, l *replicate.Lane) {
	r := reconciler{ledLane: ledLane{m, own, number}, lane: l}
	defer r.setWaits("")
	tick := time.NewTicker(Interval)
	defer tick.Stop()
	for logged := ""; ; {
		select {
		case <-term.Done():
			return
		case <-tick.C:
		}
		reason := ""
		err := errors.Join(r.check(term), m.MarkIfAlone())
		if err != nil && term.Err() == nil {
			reason = err.Error()
		}
		if needed, ok := errors.AsType[*stillNeeded](err); ok {
			r.setWaits(needed.Error())
		} else {
			r.setWaits("")
		}
		if reason != logged && reason != "" {
			m.logger.Warn("the lane's membership does not yet match the recorded member list", "lane", number, "reason", reason)
		}
		logged = reason
	}
}

// setWaits notes why a removal has to wait, for the node's report.
func (r *reconciler) setWaits(reason string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waits[r.number] = reason
}

// check makes the next change that is due: to the members first, then to the lead.
func (r *reconciler) check(term context.Context) (err error) {
	ctx, cancel := context.WithTimeout(term, ChangeTimeout+r.config.ExtraElectionTime())
	defer cancel()
	all := r.reports(ctx)
	at := r.lane.Status()
	caughtUp := func(node string) bool {
		lanes := all[node].Lanes
		return len(lanes) > int(r.number) && r.previousLast > 0 &&
			lanes[r.number].Last >= r.previousLast && lanes[r.number].Term == at.Term
	}
	defer func() { r.previousLast = at.Last }()
	if r.own.Declines() != "" {
		return r.giveAway(term, all, caughtUp)
	}
	wanted, err := getRoster.Call(ctx, router{r.Manager}, 0, struct{}{})
	if err != nil {
		return fmt.Errorf("fetching the member list: %w", err)
	}
	self := r.node.Hub().ID()
	answers := responders(self, r.node.Hub().Peers(), all, r.whyOutside)
	dropUnproven(answers, self.Node, r.number, all)
	if err := r.agreeVersion(ctx, wanted); err != nil {
		return err
	}
	members := r.lane.Members()
	if err := r.recordDirectories(ctx, wanted, members); err != nil {
		return err
	}
	stay := staying(wanted, members, r.number, all)
	next := func(wanted roster) move { return nextMove(self, members, wanted, answers, caughtUp) }
	m, waits := nextSafeMove(stay, next, func(node string) error { return r.needs(node, members, all) })
	defer func() { err = errors.Join(waits, err) }()
	switch m.kind {
	case "":
		if gone := wanted.replaced(r.membersByLane()); r.number == 0 && len(gone) > 0 {
			_, err := r.updateRoster(ctx, gone)
			return err
		}
		return r.placeLead(term, wanted, all, caughtUp)
	case yield:
		return r.handOver(term, r.candidates(r.lane, stay).successor(all, caughtUp))
	}
	return r.apply(ctx, m)
}

// apply changes the lane's Raft configuration.
func (r *reconciler) apply(ctx context.Context, m move) error {
	r.logger.Info("changing the lane's membership", "lane", r.number, "change", m.kind, "node", m.who.String())
	switch m.kind {
	case learn:
		return r.notAlone(func() error { return r.lane.Learn(ctx, m.who) })
	case promote:
		return r.notAlone(func() error { return r.lane.Promote(ctx, m.who) })
	default:
		return r.lane.Remove(ctx, m.who.Node)
	}
}

// stillNeeded says why a node that should leave has to stay for now.
type stillNeeded struct{ error }

func (e *stillNeeded) Unwrap() error { return e.error }

// needs checks, right before a removal, whether the lane can go on without the node. Other nodes
// may have failed since the removal was recorded. A node that asks to leave has less to offer, so
// any majority without it is enough.
func (r *reconciler) needs(node string, members []replicate.Member, all Reports) error {
	if all[node].Leaves && majorityWithout(members, r.number, node, all) {
		return nil
	}
	c, err := r.cluster(all)
	if err == nil {
		err = c.Sparable(r.number, node)
	}
	if err != nil {
		stays := api.AboutNode(node, fmt.Sprintf("cannot leave lane %d yet", r.number))
		return &stillNeeded{fmt.Errorf("%s: %w", stays, err)}
	}
	return nil
}

// agreeVersion records in lane 0 the newest version that all members know.
func (r *reconciler) agreeVersion(ctx context.Context, wanted roster) error {
	_, term := r.own.View()
	if r.number != 0 || term == nil {
		return nil
	}
	known := []state.Version{state.Newest}
	releases := map[string]string{r.config.Node.ID: r.release}
	for _, p := range r.node.Hub().Peers() {
		releases[p.Node] = p.Release
	}
	for node := range wanted {
		v, err := state.ParseVersion(releases[node])
		if err != nil {
			return nil // that node has not been heard from yet
		}
		known = append(known, v)
	}
	recorded := r.lane.ClusterVersion()
	agreed := state.Agreed(recorded, known...)
	if agreed == recorded {
		return nil
	}
	r.logger.Info("all nodes support a newer version; enabling its log entry types", "version", agreed.String(), "before", recorded.String())
	return term.Set(ctx, state.VersionKey, agreed.String())
}

// membersByLane lists the members of each lane, by this node's copies. A closed copy lists none.
func (m *Manager) membersByLane() [][]replicate.Member {
	lanes := m.node.Lanes()
	members := make([][]replicate.Member, len(lanes))
	for k, own := range lanes {
		if l, _ := own.View(); l != nil {
			members[k] = l.Members()
		}
	}
	return members
}

// responders returns the data directory of each node that a leader may take in. It checks each
// directory again, because another process may have taken a node's address since its report.
func responders(self peer.Identity, peers []peer.Status, all Reports, whyOutside func(peer.Identity) string) map[string]peer.Identity {
	answers := map[string]peer.Identity{self.Node: self}
	for _, p := range peers {
		who := identityOf(p)
		if _, reported := all[p.Node]; reported && p.Reachable && !p.Twin && whyOutside(who) == "" {
			answers[p.Node] = who
		}
	}
	return answers
}

package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"forebay/internal/admin"
	"forebay/internal/forward"
	"forebay/replicate"
	"forebay/replicate/peer"
)

// AddMember adds a node to the roster.
func (m *Manager) AddMember(ctx context.Context, node, address string) (admin.Change, error) {
	now, err := getRoster.Retry(ctx, router{m}, 0, struct{}{})
	if err != nil {
		return admin.Change{}, err
	}
	listed := m.listed()
	if e, ok := now[node]; ok && e.Until == "" {
		return listed.addAgain(now, node, address)
	}
	if err := listed.admits(now, node, address); err != nil {
		return admin.Change{}, err
	}
	if _, err := changeRoster.Retry(ctx, router{m}, 0, roster{node: {Address: address}}); err != nil {
		return admin.Change{}, err
	}
	return admin.Change{
		Did:     fmt.Sprintf("%s at %s is recorded as a member", node, address),
		Then:    []string{"each lane's leader sends it the log as soon as it answers", "it has a vote once it has caught up"},
		Warning: listed.warning(node, address),
	}, nil
}

// departure names a node that should leave, and its replacement if it has one.
type departure struct {
	Node string `json:"node"`
	For  string `json:"for,omitempty"`
}

// checkDeparture refuses a departure that costs a lane its majority. The leader of lane 0 decides,
// because a node that has just started knows nothing of the others.
var checkDeparture = forward.New("spare", ledLane.checkDeparture)

func (h ledLane) checkDeparture(ctx context.Context, d departure) (none struct{}, err error) {
	c, err := h.Cluster(ctx)
	switch {
	case err != nil:
		return none, err
	case d.For == "":
		return none, c.Removable(d.Node)
	}
	return none, c.Replaceable(d.Node, d.For)
}

// RemoveMember removes a node from the roster, unless a lane needs it.
func (m *Manager) RemoveMember(ctx context.Context, node string) (admin.Change, error) {
	if _, err := checkDeparture.Retry(ctx, router{m}, 0, departure{Node: node}); err != nil {
		return admin.Change{}, err
	}
	if _, err := changeRoster.Retry(ctx, router{m}, 0, roster{node: {}}); err != nil {
		return admin.Change{}, err
	}
	return admin.Change{
		Did:  fmt.Sprintf("%s is no member any more", node),
		Then: []string{"each lane's leader takes it out; what it leads itself, it hands over first", "stop it once it is gone from `forebay operator peers`"},
	}, nil
}

// ReplaceMember gives a node's place to another node, or to the same id with an empty disk.
func (m *Manager) ReplaceMember(ctx context.Context, old, node, address string) (admin.Change, error) {
	now, err := getRoster.Retry(ctx, router{m}, 0, struct{}{})
	if err != nil {
		return admin.Change{}, err
	}
	if _, ok := now[old]; !ok {
		return admin.Change{}, errNoMember(old, now)
	}
	if _, ok := now[node]; ok && old != node && now[old].Until != node {
		return admin.Change{}, forward.Refuse(admin.ErrConflict, "%s is a member already, and has a place of its own: to go on without %s, `forebay operator remove %s`", node, old, old)
	}
	change := now.replacing(old, node, address)
	if err := m.listed().admits(now.with(change), node, address); err != nil {
		return admin.Change{}, err
	}
	if now[old].Until != node { // otherwise it was checked when it was recorded
		if _, err := checkDeparture.Retry(ctx, router{m}, 0, departure{old, node}); err != nil {
			return admin.Change{}, err
		}
	}
	then := []string{"each lane's leader sends it the log as soon as it answers", "it has a vote once it has caught up"}
	if old == node {
		then[0] += " with an empty data directory"
	} else {
		then = append(then, fmt.Sprintf("%s leaves a lane when %s votes there", old, node))
	}
	if _, err := changeRoster.Retry(ctx, router{m}, 0, change); err != nil {
		return admin.Change{}, err
	}
	return admin.Change{
		Did: fmt.Sprintf("%s at %s takes the place of %s", node, address, old), Then: then,
		Warning: m.listed().warning(node, address),
	}, nil
}

// moveLead has a lane's leader hand over, and returns the new leader. An empty argument lets the
// leader choose.
var moveLead = forward.New("moveLead", ledLane.moveLead)

func (h ledLane) moveLead(ctx context.Context, to string) (string, error) {
	l, _, err := h.own.Leading()
	if err != nil {
		return "", err
	}
	wanted, err := getRoster.Retry(ctx, router{h.Manager}, 0, struct{}{})
	if err != nil {
		return "", err
	}
	all := h.reports(ctx)
	if to == "" {
		s := all[h.config.Node.ID]
		s.Declines = "it is to hand the lead over"
		all[h.config.Node.ID] = s
		to = h.candidates(l, wanted).successor(all, func(string) bool { return true })
	} else if err := h.canLead(to, wanted, l.Members(), all); err != nil {
		return "", err
	}
	if to == h.config.Node.ID {
		return to, nil
	}
	return to, h.own.HandOver(ctx, to)
}

// canLead refuses a node that could not take the lead. A failed attempt would stop the lane's
// intake for some seconds.
func (h ledLane) canLead(to string, wanted roster, members []replicate.Member, all Reports) error {
	s, answers := all[to]
	switch {
	case wanted[to].Address == "":
		return errNoMember(to, wanted)
	case !votes(members, to):
		return forward.Refuse(admin.ErrConflict, "%s has no vote in lane %d, so it cannot lead it (see `forebay operator peers`)", to, h.number)
	case !answers:
		return forward.Refuse(admin.ErrConflict, "%s does not answer, so it cannot lead lane %d (see `forebay operator peers`)", to, h.number)
	case s.Missed != "":
		return forward.Refuse(admin.ErrConflict, "%s cannot lead lane %d. It says: %s", to, h.number, s.Missed)
	case int(h.number) >= len(s.Lanes) || s.Lanes[h.number].Role == "":
		return forward.Refuse(admin.ErrConflict, "%s has lane %d closed, so it cannot lead it (see `forebay operator peers`)", to, h.number)
	}
	return nil
}

// TransferLead moves a lane's lead, and waits for that.
func (m *Manager) TransferLead(ctx context.Context, lane uint32, to string) (admin.Change, error) {
	got, err := moveLead.Retry(ctx, router{m}, lane, to)
	if err != nil {
		return admin.Change{}, err
	}
	done := admin.Change{Did: fmt.Sprintf("%s leads lane %d", got, lane), Then: []string{}}
	if home := m.Preferred(lane); home != "" && home != got {
		done.Then = append(done.Then, fmt.Sprintf("the lane goes back to %s, which is to have it, when that has been well for some seconds", home))
	}
	return done, nil
}

// stepDownCall asks a node to lead nothing for RestTime. The name is part of the protocol.
const stepDownCall = "stepDown"

// StepDown has a node give up all leads.
func (m *Manager) StepDown(ctx context.Context, node string) (admin.Change, error) {
	var err error
	if node == m.config.Node.ID {
		err = m.stepDown(ctx)
	} else if !slices.ContainsFunc(m.node.Hub().Peers(), func(p peer.Status) bool { return p.Node == node }) {
		err = forward.Refuse(admin.ErrNotFound, "%s is no node of this cluster (see `forebay operator peers`)", node)
	} else if _, err = m.node.Hub().Call(ctx, node, stepDownCall, nil); err != nil {
		var said *peer.RemoteError
		if errors.As(err, &said) {
			err = forward.Refuse(admin.ErrNotLeader, "%s: %s", node, said.Words)
		} else {
			err = forward.Refuse(admin.ErrNotLeader, "%s does not answer, and may not have been told; what it leads goes to another node by itself if it is gone: %w", node, err)
		}
	}
	if err != nil {
		return admin.Change{}, err
	}
	return admin.Change{Did: node + " leads no lane", Then: []string{fmt.Sprintf("it takes none back for %s, unless no other node can lead", RestTime)}}, nil
}

func (m *Manager) stepDown(ctx context.Context) error {
	m.mu.Lock()
	m.restsUntil = time.Now().Add(RestTime)
	m.mu.Unlock()
	for k, own := range m.node.Lanes() {
		_, err := forward.DuringElection(ctx, func() (string, error) {
			if _, term := own.View(); term == nil {
				return "", nil
			}
			return ledLane{m, own, uint32(k)}.moveLead(ctx, "")
		})
		if errors.Is(err, admin.ErrNotLeader) {
			return forward.Refuse(admin.ErrNotLeader, "%w; it goes as soon as one can", err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// GiveUpLead hands a lane that this node leads to the best other node, and waits for that.
func (m *Manager) GiveUpLead(ctx context.Context, lane uint32) error {
	own, err := m.node.Lane(lane)
	if err == nil {
		_, err = ledLane{m, own, lane}.moveLead(ctx, "")
	}
	return err
}

package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/internal/api"
	"forebay/replicate"
	"forebay/replicate/peer"
)

// moveLead has a lane's leader hand over, and returns the new leader. An empty argument lets the
// leader choose.
var moveLead = forward.New("moveLead", ledLane.moveLead)

func (led ledLane) moveLead(ctx context.Context, to string) (string, error) {
	l, _, err := led.own.Leading()
	if err != nil {
		return "", err
	}
	wanted, err := getRoster.Retry(ctx, router{led.Manager}, 0, struct{}{})
	if err != nil {
		return "", err
	}
	all := led.reports(ctx)
	if to == "" {
		s := all[led.config.Node.ID]
		s.Declines = "the node is transferring leadership"
		all[led.config.Node.ID] = s
		to = led.candidates(l, wanted).successor(all, func(string) bool { return true })
	} else if err := led.canLead(to, wanted, l.Members(), all); err != nil {
		return "", err
	}
	if to == led.config.Node.ID {
		return to, nil
	}
	return to, led.handOver(ctx, to)
}

// canLead refuses a node that could not take the lead. A failed attempt would stop the lane's
// intake for some seconds.
func (led ledLane) canLead(to string, wanted roster, members []replicate.Member, all Reports) error {
	s, answers := all[to]
	switch {
	case wanted[to].Address == "":
		return errNoMember(to, wanted)
	case !votes(members, to):
		return forward.Refuse(api.ErrConflict, "%s cannot lead lane %d because it is not a voter in that lane (see `forebay operator peers`)", to, led.number)
	case !answers:
		return forward.Refuse(api.ErrConflict, "%s cannot lead lane %d because it is not responding (see `forebay operator peers`)", to, led.number)
	case s.Missed != "":
		return forward.Refuse(api.ErrConflict, "%s cannot lead lane %d; it reports: %s", to, led.number, s.Missed)
	case int(led.number) >= len(s.Lanes) || s.Lanes[led.number].Role == "":
		return forward.Refuse(api.ErrConflict, "%s cannot lead lane %d because the lane is not open on that node (see `forebay operator peers`)", to, led.number)
	}
	return nil
}

// TransferLead moves a lane's lead, and waits for that.
func (m *Manager) TransferLead(ctx context.Context, lane uint32, to string) (api.Change, error) {
	got, err := moveLead.Retry(ctx, router{m}, lane, to)
	if err != nil {
		return api.Change{}, err
	}
	done := api.Change{Did: fmt.Sprintf("%s is now the leader of lane %d", got, lane), Then: []string{}}
	if home := m.Preferred(lane); home != "" && home != got {
		done.Then = append(done.Then, fmt.Sprintf("leadership will return to %s, the lane's preferred leader, once that node has been healthy for a few seconds", home))
	}
	return done, nil
}

// stepDownCall asks a node to lead nothing for RestTime. The name is part of the protocol.
const stepDownCall = "stepDown"

// StepDown has a node give up all leads.
func (m *Manager) StepDown(ctx context.Context, node string) (api.Change, error) {
	var err error
	if node == m.config.Node.ID {
		err = m.stepDown(ctx)
	} else if !slices.ContainsFunc(m.node.Hub().Peers(), func(p peer.Status) bool { return p.Node == node }) {
		err = forward.Refuse(api.ErrNotFound, "%s is not a member of this cluster (see `forebay operator peers`)", node)
	} else if _, err = m.node.Hub().Call(ctx, node, stepDownCall, nil); err != nil {
		if said, ok := errors.AsType[*peer.RemoteError](err); ok {
			err = forward.Refuse(api.ErrNotLeader, "%s: %s", node, said.Words)
		} else {
			err = forward.Refuse(api.ErrNotLeader, "%s is not responding and may not have received the request (if it is down, its lanes fail over automatically): %w", node, err)
		}
	}
	if err != nil {
		return api.Change{}, err
	}
	return api.Change{Did: node + " is not leading any lane", Then: []string{fmt.Sprintf("the node will not lead any lane for %s, unless no other node can", RestTime)}}, nil
}

func (m *Manager) stepDown(ctx context.Context) error {
	m.mu.Lock()
	m.restsUntil = time.Now().Add(RestTime)
	m.mu.Unlock()
	for k, own := range m.node.Lanes() {
		_, err := forward.DuringElection(ctx, router{m}.ElectionWait(), func() (string, error) {
			if _, term := own.View(); term == nil {
				return "", nil
			}
			return ledLane{m, own, uint32(k)}.moveLead(ctx, "")
		})
		if errors.Is(err, api.ErrNotLeader) {
			return forward.Refuse(api.ErrNotLeader, "%w; leadership will be transferred as soon as another node can take over", err)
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

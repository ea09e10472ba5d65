package membership

import (
	"context"
	"maps"
	"slices"

	"forebay/internal/base/retry"
	"forebay/replicate"
)

// Leave asks all leaders to take this node out of their lanes, and waits until they have. It
// returns the error of ctx if that ends first. The request stands until Rejoin.
//
// A node must leave before it takes a new incarnation. Otherwise the lanes would count on a voter
// that no longer exists. Two such nodes of three would cost every lane its majority for good.
func (m *Manager) Leave(ctx context.Context) error {
	m.leaving.Store(true)
	// A leader with an older report may still add the node again. So it must be out twice in a
	// row.
	for out := 0; out < 2; {
		if err := retry.Sleep(ctx, 2*Interval); err != nil {
			return err
		}
		out++
		if !m.outOfAllLanes(ctx) {
			out = 0
		}
	}
	return nil
}

// Rejoin withdraws the request of Leave, so the leaders add the node again.
func (m *Manager) Rejoin() { m.leaving.Store(false) }

// outOfAllLanes tells whether every lane's leader confirms that this node is no member.
func (m *Manager) outOfAllLanes(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, m.config.PeerTimeouts().Ask)
	defer cancel()
	self := func(member replicate.Member) bool { return member.Node == m.config.Node.ID }
	for k := range m.node.Lanes() {
		members, err := laneMembers.Call(ctx, router{m}, uint32(k), struct{}{})
		if err != nil || slices.ContainsFunc(members, self) {
			return false
		}
	}
	return true
}

// staying returns the wanted nodes, without those that ask to leave and that the lane can spare.
func staying(wanted roster, members []replicate.Member, lane uint32, all Reports) roster {
	stay := maps.Clone(wanted)
	for node, r := range all {
		if r.Leaves && majorityWithout(members, lane, node, all) {
			delete(stay, node)
		}
	}
	return stay
}

// majorityWithout tells whether more than half of a lane's other voters take part in elections.
func majorityWithout(members []replicate.Member, lane uint32, node string, all Reports) bool {
	voters, electing := 0, 0
	for _, m := range members {
		if !m.Voter || m.Node == node {
			continue
		}
		voters++
		if r := all[m.Node]; int(lane) < len(r.Lanes) && r.Lanes[lane].Elects {
			electing++
		}
	}
	return 2*electing > voters
}

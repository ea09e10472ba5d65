package membership

import (
	"context"
	"fmt"

	"forebay/gateway/internal/cluster/forward"
	"forebay/internal/api"
)

// AddMember adds a node to the roster.
func (m *Manager) AddMember(ctx context.Context, node, address string) (api.Change, error) {
	now, err := getRoster.Retry(ctx, router{m}, 0, struct{}{})
	if err != nil {
		return api.Change{}, err
	}
	listed := m.listed()
	if e, ok := now[node]; ok && e.Until == "" {
		return listed.addAgain(now, node, address)
	}
	if err := listed.admits(now, node, address); err != nil {
		return api.Change{}, err
	}
	if _, err := changeRoster.Retry(ctx, router{m}, 0, roster{node: {Address: address}}); err != nil {
		return api.Change{}, err
	}
	return api.Change{
		Did:     fmt.Sprintf("%s at %s was added as a member", node, address),
		Then:    []string{"the leader of each lane will replicate the log to the node as soon as it responds", "the node will become a voter once it has caught up"},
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

func (led ledLane) checkDeparture(ctx context.Context, d departure) (none struct{}, err error) {
	c, err := led.Cluster(ctx)
	switch {
	case err != nil:
		return none, err
	case d.For == "":
		return none, c.Removable(d.Node)
	}
	return none, c.Replaceable(d.Node, d.For)
}

// RemoveMember removes a node from the roster, unless a lane needs it.
func (m *Manager) RemoveMember(ctx context.Context, node string) (api.Change, error) {
	if _, err := checkDeparture.Retry(ctx, router{m}, 0, departure{Node: node}); err != nil {
		return api.Change{}, err
	}
	if _, err := changeRoster.Retry(ctx, router{m}, 0, roster{node: {}}); err != nil {
		return api.Change{}, err
	}
	return api.Change{
		Did:  fmt.Sprintf("%s is no longer a member", node),
		Then: []string{"each lane's leader will remove the node from its lane, after the node has handed over any lanes that it leads", "stop the node once `forebay operator peers` no longer lists it"},
	}, nil
}

// ReplaceMember gives a node's place to another node, or to the same id with an empty disk.
func (m *Manager) ReplaceMember(ctx context.Context, old, node, address string) (api.Change, error) {
	now, err := getRoster.Retry(ctx, router{m}, 0, struct{}{})
	if err != nil {
		return api.Change{}, err
	}
	if _, ok := now[old]; !ok {
		return api.Change{}, errNoMember(old, now)
	}
	if _, ok := now[node]; ok && old != node && now[old].Until != node {
		return api.Change{}, forward.Refuse(api.ErrConflict, "%s is already a separate member of the cluster; to continue without %s, run `forebay operator remove %s`", node, old, old)
	}
	change := now.replacing(old, node, address)
	if err := m.listed().admits(now.with(change), node, address); err != nil {
		return api.Change{}, err
	}
	if now[old].Until != node { // otherwise it was checked when it was recorded
		if _, err := checkDeparture.Retry(ctx, router{m}, 0, departure{old, node}); err != nil {
			return api.Change{}, err
		}
	}
	then := []string{"the leader of each lane will replicate the log to the node as soon as it responds", "the node will become a voter once it has caught up"}
	if old == node {
		then[0] += " with an empty data directory"
	} else {
		then = append(then, fmt.Sprintf("%s will leave each lane once %s is a voter in that lane", old, node))
	}
	if _, err := changeRoster.Retry(ctx, router{m}, 0, change); err != nil {
		return api.Change{}, err
	}
	return api.Change{
		Did: fmt.Sprintf("%s at %s is replacing %s", node, address, old), Then: then,
		Warning: m.listed().warning(node, address),
	}, nil
}

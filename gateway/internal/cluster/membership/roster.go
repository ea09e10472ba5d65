package membership

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/config"
	"forebay/internal/api"
	"forebay/replicate"
)

// roster lists the wanted members, by node id.
type roster map[string]rosterEntry

type rosterEntry struct {
	Address string `json:"address"`
	// Until names this node's replacement. This node leaves a lane once the replacement votes
	// there.
	Until string `json:"until,omitempty"`
}

// rosterKey names the roster in the state of lane 0.
const rosterKey = "members"

// These operations run on the leader of lane 0.
var (
	getRoster = forward.New("roster", func(led ledLane, ctx context.Context, _ struct{}) (roster, error) {
		return led.updateRoster(ctx, nil)
	})
	changeRoster = forward.New("changeRoster", ledLane.updateRoster)
)

// updateRoster applies a change and returns the new roster. The first call records the members of
// lane 0 as the roster, even if the change is empty.
func (led ledLane) updateRoster(ctx context.Context, change roster) (roster, error) {
	led.rosterMu.Lock()
	defer led.rosterMu.Unlock()
	l, term, err := led.own.Leading()
	if err != nil {
		return nil, err
	}
	now, err := readRoster(l)
	if err != nil {
		return nil, err
	}
	if now == nil {
		now = roster{}
		for _, member := range l.Members() {
			now[member.Node] = rosterEntry{Address: led.addressOf(member.Node)}
		}
	} else if len(change) == 0 {
		return now, nil
	}
	now = now.with(change)
	for node, e := range now {
		if _, comes := now[e.Until]; e.Until != "" && !comes { // its replacement was removed
			now[node] = rosterEntry{Address: e.Address}
		}
	}
	text, err := json.Marshal(now)
	if err != nil {
		return nil, err
	}
	record := func() error { return term.Set(ctx, rosterKey, string(text)) }
	if now.only(led.config.Node.ID) {
		return now, record()
	}
	return now, led.notAlone(record)
}

// with returns the roster after a change. An entry without an address removes its node.
func (r roster) with(change roster) roster {
	now := maps.Clone(r)
	maps.Copy(now, change)
	maps.DeleteFunc(now, func(_ string, e rosterEntry) bool { return e.Address == "" })
	return now
}

// replacing returns the change by which node replaces old. It also replaces the nodes that old was
// meant to replace.
func (r roster) replacing(old, node, address string) roster {
	change := roster{node: {Address: address}}
	for other, e := range r {
		if old != node && (other == old || e.Until == old) {
			change[other] = rosterEntry{Address: e.Address, Until: node}
		}
	}
	return change
}

// Values is the part of a lane that holds its administrative values.
type Values interface {
	Value(key string) (string, bool)
}

// RecordedAddresses returns the members' addresses by node id, if the lane has a readable roster.
func RecordedAddresses(l Values) map[string]string {
	members, _ := readRoster(l)
	addresses := map[string]string{}
	for node, e := range members {
		addresses[node] = e.Address
	}
	return addresses
}

// readRoster reads the roster from a copy of lane 0. It returns nil if none is recorded yet.
func readRoster(l Values) (roster, error) {
	text, ok := l.Value(rosterKey)
	if !ok {
		return nil, nil
	}
	var r roster
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		return nil, fmt.Errorf("reading the recorded members: %w", err)
	}
	return r, nil
}

// addressOf gives a node's address. The configuration comes first, because an operator can correct
// it.
func (m *Manager) addressOf(node string) string {
	if a, ok := m.listed()[node]; ok {
		return a
	}
	if node == m.config.Node.ID {
		return m.config.Cluster.Listen
	}
	for _, s := range m.node.Hub().Peers() {
		if s.Node == node {
			return s.Address
		}
	}
	return ""
}

// only tells whether the roster has this node and no other.
func (r roster) only(node string) bool {
	_, in := r[node]
	return in && len(r) == 1
}

// replacedIn tells whether a node's replacement votes in a lane. Until then the node stays, even
// if it is dead. It may come back, and a majority of three is no harder to get than one of two.
func (r roster) replacedIn(node string, lane map[string]replicate.Member) bool {
	return lane[r[node].Until].Voter
}

// replaced returns the change that drops the nodes whose replacement is complete in all lanes.
func (r roster) replaced(lanes [][]replicate.Member) roster {
	gone := roster{}
	for node, e := range r {
		if e.Until == "" {
			continue
		}
		incomplete := func(members []replicate.Member) bool {
			return slices.ContainsFunc(members, func(m replicate.Member) bool { return m.Node == node }) ||
				!votes(members, e.Until)
		}
		if !slices.ContainsFunc(lanes, incomplete) {
			gone[node] = rosterEntry{}
		}
	}
	return gone
}

// votes tells whether a node is a voter among members.
func votes(members []replicate.Member, node string) bool {
	return slices.ContainsFunc(members, func(m replicate.Member) bool { return m.Node == node && m.Voter })
}

// rosterOf stands in for the roster until one is recorded.
func rosterOf(members []replicate.Member) roster {
	r := roster{}
	for _, m := range members {
		r[m.Node] = rosterEntry{}
	}
	return r
}

// preferredOf names the preferred leader of lane k: the k-th node by id, of those that stay.
func (r roster) preferredOf(lane uint32) string {
	var stay []string
	for node, e := range r {
		if e.Until == "" {
			stay = append(stay, node)
		}
	}
	if len(stay) == 0 {
		return ""
	}
	slices.Sort(stay)
	return stay[int(lane)%len(stay)]
}

// Preferred names a lane's preferred leader, by this node's copy of the roster. "" means unknown.
func (m *Manager) Preferred(lane uint32) string {
	l := m.firstLane()
	if l == nil {
		return ""
	}
	r, err := readRoster(l)
	if err != nil {
		return ""
	}
	return r.preferredOf(lane)
}

func errNoMember(node string, r roster) error {
	return forward.Refuse(api.ErrNotFound, "%s is not a member of this cluster (members: %s)", node, strings.Join(slices.Sorted(maps.Keys(r)), ", "))
}

// admits refuses an invalid id, an invalid address, and the address of another node.
func (r roster) admits(node, address string) error {
	if err := config.CheckPeer(node, address); err != nil {
		return forward.Refuse(api.ErrInvalid, "%w", err)
	}
	for other, e := range r {
		if other != node && e.Until != node && e.Address == address {
			return forward.Refuse(api.ErrConflict, "address %s is already used by %s", address, other)
		}
	}
	return nil
}

package membership

import (
	"fmt"

	"forebay/internal/api"
	"forebay/internal/storage/datadir"
	"forebay/replicate"
	"forebay/replicate/peer"
)

// The only member of a cluster is treated as a single node. A damaged log cannot tell who votes on
// it, so the data directory carries the mark "alone". ../DESIGN.md shows why the mark is never
// wrong.

// onlyMember tells whether self is the only member of a lane, and votes.
func onlyMember(l *replicate.Lane, self peer.Identity) bool {
	members := l.Members()
	return len(members) == 1 && members[0].Voter && names(members[0], self)
}

// names tells whether a member is a given data directory. A member without an incarnation matches
// every directory of its node.
func names(member replicate.Member, who peer.Identity) bool {
	return member.Node == who.Node && (member.Incarnation == who.Incarnation || member.Incarnation == [16]byte{})
}

// isAlone tells whether this node leads all lanes as their only member, and the roster agrees.
// A missing roster agrees, because the first one is made from the members of lane 0.
func (m *Manager) isAlone() bool {
	for k, own := range m.node.Lanes() {
		l, _ := own.View()
		if l == nil || l.Status().Role != api.RoleLeader || !onlyMember(l, m.node.Hub().ID()) {
			return false
		}
		if k > 0 {
			continue
		}
		// A leader may not have applied the newest roster before its term is at work.
		_, term := own.View()
		if r, err := readRoster(l); term == nil || err != nil || (r != nil && !r.only(m.config.Node.ID)) {
			return false
		}
	}
	return true
}

// MarkIfAlone sets the mark if this node is the only member.
func (m *Manager) MarkIfAlone() error {
	if m.storage.Alone() || !m.isAlone() {
		return nil
	}
	m.aloneMu.Lock()
	defer m.aloneMu.Unlock()
	if m.storage.Alone() || !m.isAlone() {
		return nil
	}
	if err := m.storage.SetAlone(true); err != nil {
		return err
	}
	m.logger.Info("this node is the only member of its cluster; no other node has a copy of its log, and it can run with or without [cluster]")
	return nil
}

// CheckAlone compares the mark with a lane that was just opened. incarnation is that of the data
// directory. Mark and lane differ if a repair cut the log before the entries that removed the
// other nodes. It then clears the mark, or returns datadir.ErrForeignData if there is no hub.
func (m *Manager) CheckAlone(lane uint32, l *replicate.Lane, incarnation [16]byte) error {
	if !m.storage.Alone() || onlyMember(l, peer.Identity{Node: m.config.Node.ID, Incarnation: incarnation}) {
		return nil
	}
	if m.node.Hub() != nil {
		return m.storage.SetAlone(false)
	}
	var nodes []string
	for _, member := range l.Members() {
		nodes = append(nodes, member.Node)
	}
	return fmt.Errorf("%w: the log of lane %d lists the members %s, but the configuration has no [cluster] section; "+
		"restore that section or, if the other nodes are permanently lost, run `forebay operator recover -c FILE`", datadir.ErrForeignData, lane, joinNames(nodes))
}

// notAlone clears the mark durably, and then makes a change that may bring in another node.
func (m *Manager) notAlone(change func() error) error {
	m.aloneMu.RLock()
	defer m.aloneMu.RUnlock()
	if err := m.storage.SetAlone(false); err != nil {
		return err
	}
	return change()
}

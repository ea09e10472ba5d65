package membership

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"forebay/replicate"
)

// rosterAt is the roster as it stands at an index of lane 0.
type rosterAt struct {
	Index  uint64 `json:"index"`
	Roster roster `json:"roster"`
}

// appliedRoster returns the roster that this node has applied. The index is read first, so the
// roster is at least as new as it says.
func appliedRoster(l *replicate.Lane) (at rosterAt, err error) {
	at.Index = l.AppliedIndex()
	at.Roster, err = readRoster(l)
	return at, err
}

// newerRosters holds the rosters that this node knows of before it applies them. The hub refuses
// a node that is not in its address book. If that node leads lane 0, the applied roster would
// never come to name it. Only the goroutine of Refresh uses this.
type newerRosters struct {
	// reported holds the applied rosters of the other nodes, from their last reports.
	reported []rosterAt
	// logged holds the rosters that were in the log but not yet applied, when search first saw
	// this copy of lane 0.
	logged   []rosterAt
	searched *replicate.Lane
}

func (n *newerRosters) hear(all Reports) {
	n.reported = nil
	for _, r := range all {
		if r.Applied != nil {
			n.reported = append(n.reported, *r.Applied)
		}
	}
}

// search finds the unapplied rosters in a newly opened copy of lane 0. It keeps only the addresses
// of that lane's members, and reads nothing if the file names them all.
func (n *newerRosters) search(l *replicate.Lane, file listed, self string) {
	members := l.Members()
	if n.searched == l || len(members) == 0 {
		return
	}
	var values []replicate.LoggedValue
	if slices.ContainsFunc(members, func(m replicate.Member) bool { return m.Node != self && file[m.Node] == "" }) {
		var err error
		if values, err = l.UnappliedValues(rosterKey); err != nil {
			return // the log reports damage, and the next call reads a log that has changed
		}
	}
	n.searched, n.logged = l, nil
	for _, v := range values {
		var r roster
		if json.Unmarshal([]byte(v.Value), &r) != nil {
			continue
		}
		maps.DeleteFunc(r, func(node string, _ rosterEntry) bool {
			return !slices.ContainsFunc(members, func(m replicate.Member) bool { return m.Node == node })
		})
		n.logged = append(n.logged, rosterAt{v.Index, r})
	}
}

// addresses gives the addresses of the applied roster and of all newer ones. The newest wins.
func (n *newerRosters) addresses(applied rosterAt) map[string]string {
	newer := slices.DeleteFunc(slices.Concat(n.logged, n.reported), func(r rosterAt) bool { return r.Index <= applied.Index })
	slices.SortFunc(newer, func(a, b rosterAt) int { return cmp.Compare(a.Index, b.Index) })
	addresses := map[string]string{}
	for _, r := range slices.Insert(newer, 0, applied) {
		for node, e := range r.Roster {
			addresses[node] = e.Address
		}
	}
	return addresses
}

// updatePeers gives the hub the nodes of the configuration, the rosters and lane 0, and no others.
func (m *Manager) updatePeers() {
	known := map[string]string{}
	if l := m.firstLane(); l != nil {
		m.newer.search(l, m.listed(), m.config.Node.ID)
		applied, err := appliedRoster(l)
		if err != nil {
			return // the leader of lane 0 reports this
		}
		known = m.newer.addresses(applied)
		// A removed node must stay reachable until it is out of its lanes.
		for _, member := range l.Members() {
			if a := m.addressOf(member.Node); known[member.Node] == "" && a != "" {
				known[member.Node] = a
			}
		}
	}
	maps.Copy(known, m.listed())
	m.node.Hub().SetPeers(known)
}

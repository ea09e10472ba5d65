package membership

import (
	"cmp"
	"fmt"

	"forebay/gateway/internal/cluster/forward"
	"forebay/internal/api"
)

// listed is cluster.peers of this node's file. An address there wins over the roster's, because an
// operator can correct it while no lane has a leader.
type listed map[string]string

func (m *Manager) listed() listed {
	if m.peers == nil {
		return m.config.Cluster.Peers
	}
	return m.peers()
}

// over returns the roster with the file's addresses applied. The node dials these addresses.
func (l listed) over(r roster) roster {
	dialled := roster{}
	for node, e := range r {
		dialled[node] = rosterEntry{Address: cmp.Or(l[node], e.Address), Until: e.Until}
	}
	return dialled
}

// admits is roster.admits, but an address is free once the file has moved its node elsewhere.
func (l listed) admits(r roster, node, address string) error {
	if r.admits(node, address) == nil {
		return nil
	}
	return l.over(r).admits(node, address)
}

// addAgain answers `operator add` for a member. It changes nothing. For another address, it says
// how to move this member.
func (l listed) addAgain(r roster, node, address string) (api.Change, error) {
	dialled := l.over(r)
	at := dialled[node].Address
	if address == at || address == r[node].Address {
		did := fmt.Sprintf("%s at %s is already a member", node, at)
		return api.Change{Did: did, Warning: l.warning(node, address)}, nil
	}
	if err := dialled.admits(node, address); err != nil {
		return api.Change{}, err
	}
	advice := fmt.Sprintf("run `forebay operator replace %s %s %s`", node, node, address)
	switch {
	case l[node] != "":
		advice = byFile(node, address)
	case r.only(node): // nobody can replace the only node
		advice = fmt.Sprintf("set peers = { %q = %q } under [cluster] in its configuration file, and restart it. %s",
			node, address, keepsData(node))
	}
	return api.Change{}, forward.Refuse(api.ErrConflict,
		"%s is already a member at %s; to change its address, %s", node, at, advice)
}

// warning says that the file overrules an address. It returns "" if the file does not. That is no
// reason to refuse, because two spellings may name one place.
func (l listed) warning(node, address string) string {
	if l[node] == "" || l[node] == address {
		return ""
	}
	return fmt.Sprintf("the other nodes connect to %s at %s, as specified in cluster.peers, and not at %s. If these are different endpoints, %s", node, l[node], address, byFile(node, address))
}

// byFile says how to move a node that cluster.peers names.
func byFile(node, address string) string {
	return fmt.Sprintf("set %s to %q in cluster.peers in every node's configuration file, and restart the nodes one at a time. %s", node, address, keepsData(node))
}

func keepsData(node string) string {
	return fmt.Sprintf(`If cluster.listen is set on %s, update it too. %s keeps its data directory (see "Change a node's address" in ops/RUNBOOK.md)`, node, node)
}

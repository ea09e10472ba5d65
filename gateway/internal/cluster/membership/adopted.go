package membership

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"forebay/internal/storage/datadir"
	"forebay/replicate/peer"
	"forebay/replicate/state"
)

// This file keeps an adopted log apart from the log that it replaces. Both have the same id and
// the same nodes, and Raft would take them for one. Only their terms differ.

// adoptedKey names the value with the first term of an adopted log.
const adoptedKey = "adoption.term"

// AdoptedAt returns the entry that every lane of an adopted log needs. term is its first.
func AdoptedAt(term uint64) state.Set {
	return state.Set{Key: adoptedKey, Value: strconv.FormatUint(term, 10)}
}

// adoptedTerm returns the first term of this node's log if that was adopted, or else 0.
func (m *Manager) adoptedTerm() uint64 {
	for _, own := range m.node.Lanes() {
		if l, _ := own.View(); l != nil {
			text, _ := l.Value(adoptedKey)
			if term, err := strconv.ParseUint(text, 10, 64); err == nil {
				return term
			}
		}
	}
	return 0
}

// predates tells whether a node has a log from before the adoption that other knows of. A node
// that joins takes the leader's term before it takes any entry.
func (r Report) predates(other Report) bool {
	return slices.ContainsFunc(r.Lanes, func(l LaneReport) bool { return l.Last > 0 && l.Term > 0 && l.Term < other.Adopted })
}

// dropUnproven takes out of answers the nodes that may have another log in a lane. A closed copy
// does not tell.
func dropUnproven(answers map[string]peer.Identity, self string, lane uint32, all Reports) {
	maps.DeleteFunc(answers, func(node string, _ peer.Identity) bool {
		r := all[node]
		closed := int(lane) >= len(r.Lanes) || r.Lanes[lane].Role == ""
		return node != self && ((all[self].Adopted > 0 && closed) || all[self].predates(r))
	})
}

// CheckAdopted returns datadir.ErrForeignData if an adoption on another node has replaced this
// node's log. The node must then end, because nothing that it takes in would be delivered.
func (m *Manager) CheckAdopted(all Reports) error {
	for _, node := range slices.Sorted(maps.Keys(all)) {
		if all[m.config.Node.ID].predates(all[node]) {
			return fmt.Errorf("%w: %s contains a log from before the adoption, and node %s has the new log. Move that directory aside and restart this node", datadir.ErrForeignData, m.config.Node.DataDir, node)
		}
	}
	return nil
}

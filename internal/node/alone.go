package node

import (
	"fmt"

	"forebay/internal/datadir"
	"forebay/internal/membership"
	"forebay/replicate"
	"forebay/replicate/peer"
)

// standalone tells whether this node has the only copy of its log.
func (n *Node) standalone() bool { return n.hub() == nil || n.alone.Load() }

// setAlone changes the mark "alone" in node.json. The change is durable when it returns nil.
func (h *localLane) setAlone(is bool) error {
	return h.dir.SetAlone(is, func(write func() error) error {
		defer h.watchDisk("keeping node.json")()
		if err := write(); err != nil {
			return err
		}
		h.alone.Store(is)
		return nil
	})
}

// checkAlone compares the mark with a lane that was just opened. They differ if a repair cut the
// log before the entries that removed the other nodes.
func (h *localLane) checkAlone(l *replicate.Lane) error {
	if !h.alone.Load() || membership.OnlyMember(l, peer.Identity{Node: h.config.Node.ID, Incarnation: h.dir.Incarnation()}) {
		return nil
	}
	if h.hub() != nil {
		return h.setAlone(false)
	}
	var nodes []string
	for _, m := range l.Members() {
		nodes = append(nodes, m.Node)
	}
	return fmt.Errorf("%w: the log of lane %d has the members %s, and the configuration has no [cluster]: put that back; "+
		"or, if the other nodes are gone for good, type `forebay operator recover -c FILE`", datadir.ErrForeignData, h.number, membership.JoinNames(nodes))
}

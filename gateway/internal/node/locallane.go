package node

import (
	"sync/atomic"

	"forebay/gateway/internal/cluster/membership"
	"forebay/gateway/internal/node/lanes"
	"forebay/internal/storage/datadir"
	"forebay/receiver"
	"forebay/replicate"
	"forebay/replicate/peer"
)

// localLane runs one lane on this node: it opens the lane's log and Raft group, and works as the
// leader while this node has the lead. What other packages need to know of that is in lanes.Lane.
type localLane struct {
	*lanes.Lane
	node      *Node
	dir       *datadir.Dir
	bootstrap membership.Bootstrap
	// handOvers carries membership's requests to the running term.
	handOvers chan *membership.HandOver
	transport atomic.Pointer[peer.Transport]
	// damaged receives damage that closes the lane for a while, and does not end the node.
	damaged  chan error
	pressure lanePressure
	throttle receiver.Throttle
}

// makeLanes replaces the node's lanes with closed ones.
func (n *Node) makeLanes(dir *datadir.Dir, boot membership.Bootstrap) []*localLane {
	all := make([]*localLane, boot.Lanes)
	shared := make([]*lanes.Lane, boot.Lanes)
	for k := range all {
		shared[k] = n.lanes.NewLane(uint32(k))
		all[k] = &localLane{Lane: shared[k], node: n, dir: dir, bootstrap: boot, handOvers: make(chan *membership.HandOver), damaged: make(chan error, 1)}
	}
	n.mu.Lock()
	n.locals = all // first, so that every published lane can be found here
	n.mu.Unlock()
	n.lanes.Publish(shared)
	return all
}

func (local *localLane) setLane(l *replicate.Lane) {
	local.Change(func(s *lanes.State) { s.Copy = l })
}

func (local *localLane) setLead(l *lanes.Lead) {
	if l != nil {
		local.node.lanes.NoteWorking()
	}
	local.Change(func(s *lanes.State) { s.Lead = l })
}

// setStage notes the present step of the lane's start, for /-/ready.
func (local *localLane) setStage(stage string) {
	local.Change(func(s *lanes.State) { s.Stage = stage })
}

// setDamage sets the damage that the lane's status shows. "" clears it.
func (local *localLane) setDamage(text string) {
	local.Change(func(s *lanes.State) { s.Damage = text })
}

// localLanes lists the lanes. It is empty until they are published.
func (n *Node) localLanes() []*localLane {
	published := len(n.lanes.All())
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.locals[:min(published, len(n.locals))]
}

// laneAt returns lane k, or an error for the operator.
func (n *Node) laneAt(k uint32) (*localLane, error) {
	if _, err := n.lanes.At(k); err != nil {
		return nil, err
	}
	return n.localLanes()[k], nil
}

// router serves the operations that the running parts of a node call on a lane's leader.
func (n *Node) router() lanes.Router[*localLane] {
	return lanes.NewRouter(n.lanes, func(l *lanes.Lane) *localLane { return n.localLanes()[l.Number] })
}

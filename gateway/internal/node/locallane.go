package node

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/cluster/membership"
	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/internal/api"
	"forebay/internal/storage/datadir"
	"forebay/receiver"
	"forebay/replicate"
	"forebay/replicate/peer"
)

// localLane is one lane on this node: its log, its Raft group, and the lead while this node has
// it.
type localLane struct {
	*Node
	number    uint32
	dir       *datadir.Dir
	bootstrap membership.Bootstrap
	// handOvers carries membership's requests to the running term.
	handOvers chan *membership.HandOver
	transport atomic.Pointer[peer.Transport]
	// caughtUp is set once the open copy reaches the point where the leader was half a second
	// earlier.
	caughtUp atomic.Bool
	// damaged receives damage that closes the lane for a while, and does not end the node.
	damaged   chan error
	sinkState destinations.LaneState
	pressure  lanePressure
	throttle  receiver.Throttle
	// backfillMeter runs while this node leads.
	backfillMeter backfill.Meter

	mu     sync.Mutex
	stage  string          // the present step of the lane's start; "" afterwards
	damage string          // the damage that a single node's scrub has found, or ""
	lane   *replicate.Lane // nil while it is not open
	lead   *lead           // nil while this node does not lead
	// failure says why the last term could not begin its work. It counts until failedUntil.
	failure     string
	failedUntil time.Time
}

// view returns the open lane and the lead. Either may be nil.
func (local *localLane) view() (*replicate.Lane, *lead) {
	local.mu.Lock()
	defer local.mu.Unlock()
	return local.lane, local.lead
}

func (local *localLane) setLane(l *replicate.Lane) {
	local.mu.Lock()
	defer local.mu.Unlock()
	local.lane = l
}

func (local *localLane) setLead(l *lead) {
	local.mu.Lock()
	defer local.mu.Unlock()
	local.lead = l
	if l != nil {
		local.failure = ""
	}
}

// setStage notes the present step of the lane's start, for /-/ready.
func (local *localLane) setStage(stage string) {
	local.mu.Lock()
	defer local.mu.Unlock()
	local.stage = stage
}

// whyClosed says why the lane is not open.
func (local *localLane) whyClosed() string {
	stopping := local.isStopping()
	local.mu.Lock()
	defer local.mu.Unlock()
	if stopping && local.stage == "" {
		return "the node is stopping"
	}
	return cmp.Or(local.stage, "the log is being opened")
}

// localLanes lists the lanes. It is empty until their number is known.
func (n *Node) localLanes() []*localLane {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.lanes
}

// laneAt returns lane k, or an error for the operator.
func (n *Node) laneAt(k uint32) (*localLane, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case len(n.lanes) == 0:
		return nil, forward.Refuse(api.ErrNotLeader, "%s", cmp.Or(n.formationWait, "the log is still being opened"))
	case int(k) >= len(n.lanes):
		return nil, forward.Refuse(api.ErrNotFound, "there is no lane %d", k)
	}
	return n.lanes[k], nil
}

// opened is view, with an error if the lane is closed.
func (local *localLane) opened() (*replicate.Lane, *lead, error) {
	l, lead := local.view()
	stopping := local.isStopping()
	switch {
	case l == nil && stopping:
		return nil, nil, forward.Refuse(api.ErrNotLeader, "the node is stopping: its log is closed already")
	case l == nil:
		return nil, nil, forward.Refuse(api.ErrNotLeader, "the log is still being opened")
	}
	return l, lead, nil
}

// leading is view, with an error unless this node leads the lane and is at work in it.
func (local *localLane) leading() (*replicate.Lane, *lead, error) {
	l, lead, err := local.opened()
	if why := local.declines(); err == nil && why != "" {
		err = forward.Refuse(api.ErrNotLeader, "this node cannot lead lane %d: %s", local.number, why)
	} else if err == nil && lead == nil {
		err = forward.Refuse(api.ErrNotLeader, "this node does not lead lane %d at the moment", local.number)
	}
	return l, lead, err
}

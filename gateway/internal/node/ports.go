package node

import (
	"context"
	"iter"
	"net"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/cluster/membership"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/receiver/httpin"
	"forebay/replicate"
	"forebay/replicate/peer"
	"forebay/replicate/state"
)

// ports is the node as other rooms see it. It implements membership.Node, membership.Storage,
// destinations.Node and forward.Router, which document its methods.
type ports struct{ n *Node }

func (p ports) Hub() *peer.Hub         { return p.n.hub() }
func (p ports) Clustered() bool        { return p.n.hub() != nil }
func (p ports) Stopping() bool         { return p.n.isStopping() }
func (p ports) SetStage(reason string) { p.n.setStage(reason) }
func (p ports) Alone() bool            { return p.n.alone.Load() }

// SetAlone goes through lane 0, because all lanes share the data directory.
func (p ports) SetAlone(alone bool) error { return p.n.localLanes()[0].setAlone(alone) }

func (p ports) Lanes() []membership.Lane {
	all := p.n.localLanes()
	lanes := make([]membership.Lane, len(all))
	for k, local := range all {
		lanes[k] = lanePorts{local}
	}
	return lanes
}

func (p ports) Lane(number uint32) (membership.Lane, error) {
	local, err := p.n.laneAt(number)
	if err != nil {
		return nil, err
	}
	return lanePorts{local}, nil
}

func (p ports) Disk() replicate.Disk {
	disk := replicate.Disk{Log: p.n.logBytes(nil), MaxLog: int64(p.n.current().WAL.MaxBytes)}
	if free, err := p.n.machine.free(p.n.config.Node.DataDir); err == nil {
		disk.Free, disk.MinFree = free, p.n.disk.MinFree()
	}
	return disk
}

func (p ports) OutOfInodes() bool { return p.n.disk.OutOfInodes() }

func (p ports) Leader(ctx context.Context, number uint32) (string, error) {
	return p.n.members.Leader(ctx, number)
}

func (p ports) ElectionWait() time.Duration {
	return forward.ElectionWait + p.n.config.ExtraElectionTime()
}

func (p ports) Leading(number uint32) (*localLane, error) {
	local, err := p.n.laneAt(number)
	if err == nil {
		_, _, err = local.leading()
	}
	return local, err
}

func (p ports) ClusterVersion() state.Version {
	if l, _ := p.n.localLanes()[0].view(); l != nil {
		return l.ClusterVersion()
	}
	return 0
}

func (p ports) OpenLanes() iter.Seq2[*replicate.Lane, *destinations.LaneState] {
	return func(yield func(*replicate.Lane, *destinations.LaneState) bool) {
		for _, local := range p.n.localLanes() {
			if l, _ := local.view(); l != nil && !yield(l, &local.sinkState) {
				return
			}
		}
	}
}

// Build makes a sink, and touches nothing outside the process.
func (p ports) Build(name string, settings config.Sink) (*sinkbuild.Sink, error) {
	value, err := p.n.machine.sink(name, settings, p.n.stdout, p.n.partLogger)
	if err != nil {
		return nil, err
	}
	sink := sinkbuild.Describe(value)
	p.tellSource(name, sink)
	sinkbuild.KeepInspecting(sink, func() config.Batch { return p.n.current().Batch })
	return sink, nil
}

// lanePorts implements membership.Lane.
type lanePorts struct{ local *localLane }

func (p lanePorts) WhyClosed() string { return p.local.whyClosed() }
func (p lanePorts) Declines() string  { return p.local.declines() }
func (p lanePorts) Campaign()         { p.local.transport.Load().Campaign() }

func (p lanePorts) HandOvers() chan<- *membership.HandOver { return p.local.handOvers }

func (p lanePorts) View() (*replicate.Lane, *replicate.Term) {
	l, lead := p.local.view()
	if lead == nil {
		return l, nil
	}
	return l, lead.term
}

func (p lanePorts) Opened() (*replicate.Lane, error) {
	l, _, err := p.local.opened()
	return l, err
}

func (p lanePorts) Leading() (*replicate.Lane, *replicate.Term, error) {
	l, lead, err := p.local.leading()
	if err != nil {
		return nil, nil, err
	}
	return l, lead.term, nil
}

// postPorts implements httpingest.Cluster and httpingest.Copies.
type postPorts struct{ n *Node }

func (p postPorts) Lanes() uint32  { return uint32(len(p.n.localLanes())) }
func (p postPorts) Stopping() bool { return p.n.isStopping() }
func (p postPorts) Fenced() bool   { return p.n.fencedSink() != "" }

func (p postPorts) Dial(ctx context.Context, node string) (net.Conn, error) {
	return p.n.hub().Tunnel(ctx, node, httpin.LinkKind)
}

func (p postPorts) Copy(lane uint32) *replicate.Lane {
	local, err := p.n.laneAt(lane)
	if err != nil {
		return nil
	}
	l, _ := local.view()
	return l
}

func (p postPorts) Version() state.Version {
	if p.n.hub() == nil {
		return state.Newest
	}
	return ports(p).ClusterVersion()
}

func (p postPorts) VersionOf(node string) state.Version {
	for _, other := range p.n.hub().Peers() {
		if v, err := state.ParseVersion(other.Release); err == nil && other.Node == node {
			return v
		}
	}
	return 0
}

func (p postPorts) OtherLeader(lane uint32) string {
	local, err := p.n.laneAt(lane)
	if err != nil || p.n.hub() == nil {
		return ""
	}
	if l, _ := local.view(); l != nil {
		if leader := l.Leader(); leader != p.n.config.Node.ID {
			return leader
		}
	}
	return ""
}

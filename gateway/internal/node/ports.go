package node

import (
	"context"
	"net"

	"forebay/gateway/internal/cluster/membership"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/receiver/httpin"
	"forebay/replicate"
	"forebay/replicate/peer"
	"forebay/replicate/state"
)

// ports is the node as other rooms see it. It implements membership.Node and membership.Storage,
// which document its methods.
type ports struct{ n *Node }

func (p ports) Hub() *peer.Hub         { return p.n.hub() }
func (p ports) Stopping() bool         { return p.n.lanes.Stopping() }
func (p ports) SetStage(reason string) { p.n.lanes.SetStage(reason) }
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

// Build makes a sink, and touches nothing outside the process.
func (p ports) Build(name string, settings config.Sink) (*sinkbuild.Sink, error) {
	value, err := p.n.machine.sink(name, settings, p.n.stdout, p.n.partLogger)
	if err != nil {
		return nil, err
	}
	sink := sinkbuild.Describe(value)
	p.tellSource(name, sink)
	p.n.pools.Join(sink)
	sinkbuild.KeepInspecting(sink, func() config.Batch { return p.n.current().Batch })
	return sink, nil
}

// lanePorts implements membership.Lane.
type lanePorts struct{ local *localLane }

func (p lanePorts) WhyClosed() string { return p.local.WhyClosed() }
func (p lanePorts) Declines() string  { return p.local.Declines() }
func (p lanePorts) Campaign()         { p.local.transport.Load().Campaign() }

func (p lanePorts) HandOvers() chan<- *membership.HandOver { return p.local.handOvers }

func (p lanePorts) View() (*replicate.Lane, *replicate.Term) {
	l, lead := p.local.View()
	if lead == nil {
		return l, nil
	}
	return l, lead.Term
}

func (p lanePorts) Opened() (*replicate.Lane, error) {
	l, _, err := p.local.Opened()
	return l, err
}

func (p lanePorts) Leading() (*replicate.Lane, *replicate.Term, error) {
	l, lead, err := p.local.Leading()
	if err != nil {
		return nil, nil, err
	}
	return l, lead.Term, nil
}

// postPorts implements httpingest.Cluster and httpingest.Copies.
type postPorts struct{ n *Node }

func (p postPorts) Lanes() uint32  { return uint32(len(p.n.localLanes())) }
func (p postPorts) Stopping() bool { return p.n.lanes.Stopping() }
func (p postPorts) Fenced() bool   { return p.n.lanes.FencedSink() != "" }

func (p postPorts) Dial(ctx context.Context, node string) (net.Conn, error) {
	return p.n.hub().Tunnel(ctx, node, httpin.LinkKind)
}

func (p postPorts) Copy(lane uint32) *replicate.Lane {
	local, err := p.n.laneAt(lane)
	if err != nil {
		return nil
	}
	l, _ := local.View()
	return l
}

func (p postPorts) Version() state.Version {
	if p.n.hub() == nil {
		return state.Newest
	}
	return p.n.lanes.ClusterVersion()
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
	if l, _ := local.View(); l != nil {
		if leader := l.Leader(); leader != p.n.config.Node.ID {
			return leader
		}
	}
	return ""
}

package peer

import (
	"fmt"
	"time"
)

// The protocol versions that this build speaks: its own, and that of the previous minor release.
// So far there is only one.
const (
	oldestProtocol = 1
	newestProtocol = 1
)

// admission is what one side knows when it checks the other side's hello.
type admission struct {
	self hello
	// known reports whether a node id belongs to a peer.
	known func(node string) bool
	// certNames checks that the other side's certificate names a node. It is nil without TLS.
	certNames func(node string) error
	// laneOpen reports whether a lane is served. It is nil at the dialler.
	laneOpen func(lane uint32) bool
	// former is Config.Former. It is nil at the dialler.
	former func(who Identity) string
	// target is the node that the dialler wants to reach. It is empty at the acceptor.
	target string
}

// check returns the reason to refuse the other side, or nil to accept it. It is pure.
func (p *admission) check(them hello) *Refusal {
	refuse := func(code Code, format string, args ...any) *Refusal {
		return &Refusal{Code: code, Words: fmt.Sprintf(format, args...), By: p.self.id.Node}
	}
	me := p.self
	switch {
	case min(me.newest, them.newest) < max(me.oldest, them.oldest):
		return refuse(CodeVersion, "incompatible peer protocols: %s (release %s) supports version %s, but %s (release %s) supports version %s; upgrade one minor version at a time",
			them.id.Node, them.release, span(them), me.id.Node, me.release, span(me))
	case them.gateway != me.gateway:
		return refuse(CodeGateway, "gateway mismatch: %s belongs to gateway %q, but %s belongs to %q; correct cluster.peers or node.gateway",
			them.id.Node, them.gateway, me.id.Node, me.gateway)
	case them.id == me.id:
		return refuse(CodeSelf, "node %s connected to itself: cluster.peers lists its address under a different node ID", me.id.Node)
	case them.id.Node == me.id.Node:
		return refuse(CodeSelf, "duplicate node ID: two processes are running as node %s, with data directories %s and %s; stop one of them, or change its node.id",
			me.id.Node, me.id, them.id)
	case !p.known(them.id.Node):
		if r := p.refuseFormer(them.id); r != nil {
			return r
		}
		return refuse(CodeUnknown, "%q is not in cluster.peers of %s and is not a cluster member: "+
			"add it to cluster.peers, or run `forebay operator add %s` on %s, using the address at which the other nodes reach its cluster.listen",
			them.id.Node, me.id.Node, Arguments(them.id.Node, ""), me.id.Node)
	}
	if p.certNames != nil {
		if err := p.certNames(them.id.Node); err != nil {
			return refuse(CodeName, "%v", err)
		}
	}
	switch {
	case p.target != "" && them.id.Node != p.target:
		return refuse(CodeMisdirected, "expected node %s, but reached node %s: correct the address of %s", p.target,
			them.id.Node, p.target)
	case them.target != "" && them.target != me.id.Node:
		return refuse(CodeMisdirected, "the connection was intended for node %s, but reached node %s: correct the address of %s", them.target,
			me.id.Node, them.target)
	case me.lanes != 0 && them.lanes != 0 && me.lanes != them.lanes:
		return refuse(CodeLanes, "lane count mismatch: %s has %d lanes, but %s has %d; omit cluster.lanes, or set it to the number of lanes that the cluster was formed with",
			them.id.Node, them.lanes, me.id.Node, me.lanes)
	case p.laneOpen == nil || them.purpose == forControl:
		return nil
	case them.purpose != forRaft:
		return refuse(CodeVersion, "stream kind %d is not supported by release %s on node %s", them.purpose,
			me.release, me.id.Node)
	case !p.laneOpen(them.lane):
		return refuse(CodeLane, "lane %d is not open on %s", them.lane, me.id.Node)
	}
	return p.refuseFormer(them.id)
}

// refuseFormer refuses a data directory that was removed or replaced. Otherwise it returns nil.
func (p *admission) refuseFormer(who Identity) *Refusal {
	if p.former == nil {
		return nil
	}
	if words := p.former(who); words != "" {
		return &Refusal{Code: CodeFormer, Words: words, By: p.self.id.Node}
	}
	return nil
}

func span(h hello) string {
	if h.oldest == h.newest {
		return fmt.Sprint(h.newest)
	}
	return fmt.Sprintf("%d to %d", h.oldest, h.newest)
}

// skewOf estimates how far the other clock is ahead of ours. It assumes that the other clock was
// read halfway between asked and answered.
func skewOf(theirs int64, asked, answered time.Time) time.Duration {
	middle := asked.Add(answered.Sub(asked) / 2)
	return time.UnixMilli(theirs).Sub(middle)
}

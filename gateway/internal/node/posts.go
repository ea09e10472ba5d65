package node

import (
	"context"
	"net"
	"sync"
	"time"

	"forebay/internal/record"
	"forebay/receiver/httpin"
	"forebay/replicate"
)

// posts is the node's part in the HTTP receivers. Every node has it, because a lane's leader must
// answer the other nodes even if its own file has no such receiver.
type posts struct {
	metrics *httpin.Metrics
	router  *httpin.Router
	// writers holds the *httpin.Writer of each lane that this node leads, by the lane's number.
	writers sync.Map
}

// takePosts lets a term take posts until ctx ends. wait returns when each has its answer.
func (local *localLane) takePosts(ctx context.Context, t *replicate.Term) (wait func()) {
	identity, _ := t.Identity()
	compression, _ := record.ParseCompression(local.current().WAL.Compression) // it is validated
	w := httpin.NewWriter(httpin.WriterConfig{
		Lane: identity.Lane, Lanes: identity.Lanes, Compression: compression,
		Limits: local.postLimits, Admit: local.admitPost, Metrics: local.posts.metrics,
	}, t)
	local.posts.writers.Store(local.number, w)
	var running sync.WaitGroup
	running.Go(func() {
		defer local.posts.writers.Delete(local.number)
		w.Run(ctx)
	})
	return running.Wait
}

// postLimits returns the limits of an HTTP receiver that are in force.
func (n *Node) postLimits(name string) (httpin.Limits, bool) {
	r := n.current().Receivers[name]
	if r.HTTP == nil {
		return httpin.Limits{}, false
	}
	return httpin.Limits{
		Records: float64(r.MaxRate), Bytes: float64(r.MaxBytesRate), Window: time.Duration(r.HTTP.KeyWindow), Keys: r.HTTP.MaxKeys,
	}, true
}

// writerOf returns the writer of a lane, or nil unless this node leads the lane.
func (n *Node) writerOf(lane uint32) *httpin.Writer {
	found, _ := n.posts.writers.Load(lane)
	w, _ := found.(*httpin.Writer)
	return w
}

// postRoutes implements httpin.Cluster.
type postRoutes struct{ n *Node }

func (p postRoutes) Lanes() uint32  { return uint32(len(p.n.localLanes())) }
func (p postRoutes) Stopping() bool { return p.n.isStopping() }

func (p postRoutes) Dial(ctx context.Context, node string) (net.Conn, error) {
	return p.n.hub().Tunnel(ctx, node, httpin.LinkKind)
}

func (p postRoutes) Leader(lane uint32) (*httpin.Writer, string) {
	if w := p.n.writerOf(lane); w != nil {
		return w, ""
	}
	local, err := p.n.laneAt(lane)
	if err != nil || p.n.hub() == nil {
		return nil, ""
	}
	if l, _ := local.view(); l != nil {
		if leader := l.Leader(); leader != p.n.config.Node.ID {
			return nil, leader
		}
	}
	return nil, ""
}

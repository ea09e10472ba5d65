package node

import (
	"context"
	"errors"
	"slices"
	"sync"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/cluster/membership"
	"forebay/gateway/internal/server/admin"
	"forebay/internal/api"
)

// API is a node, as the HTTP API sees it.
type API struct {
	*views
	*operations
	*reports
}

// The server finds these interfaces by assertion.
var _ interface {
	admin.OffsetControl
	admin.PageNode
	admin.Reloader
	admin.Rewinder
	admin.Skipper
	admin.Supporter
} = API{}

func (n *Node) api() API { return API{n.views, n.operations, n.reports} }

// Unstarted returns an API that serves only to list the routes.
func Unstarted() API { return API{views: &views{}} }

// clusterNode is a node of a cluster, as the HTTP API sees it.
type clusterNode struct {
	*Node
	API
	*membership.Manager
}

var _ admin.ClusterNode = clusterNode{}

func (n *Node) inCluster() clusterNode { return clusterNode{n, n.api(), n.members} }

// Overview is the status, with each lane as its leader reports it.
func (n clusterNode) Overview(ctx context.Context) api.Status {
	s := n.Status()
	ctx, cancel := context.WithTimeout(ctx, forward.AskTimeout)
	defer cancel()
	var asking sync.WaitGroup
	for i := range s.Lanes {
		own := &s.Lanes[i]
		if own.Leader == s.Node {
			continue
		}
		asking.Go(func() {
			l, err := laneStatus.Call(ctx, ports{n.Node}, own.Lane, struct{}{})
			if err != nil {
				own.Problem = err.Error()
				if about, ok := errors.AsType[*forward.LaneError](err); ok {
					own.Problem = about.What // the status names the lane already
				}
				return
			}
			l.Role, l.Closed = own.Role, own.Closed
			fillBehind(&l, *own)
			*own = l
		})
	}
	asking.Wait()
	return s
}

// fillBehind adds the fields that a leader of 0.2 does not report, from this node's copy.
func fillBehind(told *api.Lane, own api.Lane) {
	if told.Batches.IntervalSeconds > 0 {
		return
	}
	told.Batches.IntervalSeconds = own.Batches.IntervalSeconds
	for _, s := range own.Sinks {
		if i := slices.IndexFunc(told.Sinks, func(t api.Sink) bool { return t.Name == s.Name }); i >= 0 {
			told.Sinks[i].Behind, told.Sinks[i].BehindSeconds = s.Behind, s.BehindSeconds
		}
	}
}

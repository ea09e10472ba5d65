package node

import (
	"context"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/node/status"
	"forebay/gateway/internal/server/httpingest"
	"forebay/internal/api"
)

// notReady says why this node cannot take posts, or returns "". Clients need no token to read
// that.
//
// One lane at work is enough. An election shows on all nodes at once, and a load balancer must not
// drop them all for it.
func (p postPorts) notReady() string {
	lanes := p.n.localLanes()
	switch {
	case p.Stopping():
		return "the node is stopping"
	case len(lanes) == 0:
		return "the node is starting"
	case p.Fenced():
		return httpingest.ReasonFenced
	}
	var led, room, tooNew bool
	for _, local := range lanes {
		l, lead := local.View()
		switch {
		case l == nil:
			return "the log is being opened"
		case l.Drained():
			return "the gateway is drained"
		case lead != nil && p.n.posts.Writer(local.Number) != nil:
			held, _ := lead.Term.Held()
			led, room = true, room || held == ""
		case p.OtherLeader(local.Number) != "":
			led, room = true, true
		}
		tooNew = tooNew || l.TakesPosts() != nil
	}
	switch {
	case !led:
		return api.ReasonNoLeader
	case !p.n.lanes.HasWorked():
		return status.ReasonNoLaneWorks
	case tooNew:
		return "the cluster has not yet confirmed that all nodes can receive records over HTTP"
	case !room:
		return "the log is out of space"
	}
	return ""
}

// storeCSV is unknown to a node before 0.6.
var storeCSV = forward.New("storeCSV", func(local *localLane, ctx context.Context, seen []httpingest.CSVSighting) (none struct{}, _ error) {
	_, lead, err := local.Leading()
	if err != nil {
		return none, err
	}
	return none, local.node.posts.StoreCSV(ctx, lead.Term, seen)
})

func (p postPorts) reportCSV(ctx context.Context, seen []httpingest.CSVSighting) error {
	_, err := storeCSV.Call(ctx, p.n.router(), httpingest.CSVLane, seen)
	return err
}

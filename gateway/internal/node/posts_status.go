package node

import (
	"context"
	"encoding/json"
	"io"
	"slices"
	"sync"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/server/admin"
	"forebay/gateway/internal/server/httpingest"
	"forebay/internal/api"
	"forebay/replicate/peer"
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
		l, lead := local.view()
		switch {
		case l == nil:
			return "the log is being opened"
		case l.Drained():
			return "the gateway is drained"
		case lead != nil && p.n.posts.Writer(local.number) != nil:
			held, _ := lead.term.Held()
			led, room = true, room || held == ""
		case p.OtherLeader(local.number) != "":
			led, room = true, true
		}
		tooNew = tooNew || l.TakesPosts() != nil
	}
	switch {
	case !led:
		return api.ReasonNoLeader
	case tooNew:
		return "the cluster has not recorded yet that all its nodes can take posts"
	case !room:
		return "the log has no room"
	}
	return ""
}

// storeCSV is unknown to a node before 0.6.
var storeCSV = forward.New("storeCSV", func(local *localLane, ctx context.Context, seen []httpingest.CSVSighting) (none struct{}, _ error) {
	_, lead, err := local.leading()
	if err != nil {
		return none, err
	}
	return none, local.posts.StoreCSV(ctx, lead.term, seen)
})

func (p postPorts) reportCSV(ctx context.Context, seen []httpingest.CSVSighting) error {
	_, err := storeCSV.Call(ctx, ports(p), httpingest.CSVLane, seen)
	return err
}

// refusedPostsCall asks a node which posts it has refused. A node before 0.4 does not know it.
const refusedPostsCall = "refusedPosts"

var _ admin.RefusalGatherer = clusterNode{}

// refusedPosts lists what this node's own listeners have refused lately.
func (v *views) refusedPosts() (list []api.RefusedPosts) {
	for _, r := range v.n.posts.Refusals() {
		list = append(list, api.RefusedPosts{
			Node: v.n.config.Node.ID, Receiver: r.Receiver, Code: r.Code, Posts: r.Posts,
			First: r.First.UTC(), Last: r.Last.UTC(), Client: r.Client, Reason: r.Reason,
		})
	}
	return list
}

func (v *views) serveRefusedPosts(hub *peer.Hub) {
	hub.Handle(refusedPostsCall, func(_ context.Context, _ peer.Call, out io.Writer) error {
		return json.NewEncoder(out).Encode(v.refusedPosts())
	})
}

// RefusedElsewhere implements admin.RefusalGatherer. It asks every node, because one that leads no
// lane takes posts too.
func (n clusterNode) RefusedElsewhere(ctx context.Context) []api.RefusedPosts {
	hub := n.hub()
	if hub == nil || len(n.current().HTTPSources()) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, forward.AskTimeout)
	defer cancel()
	peers := hub.Peers()
	answers := make([][]api.RefusedPosts, len(peers))
	var asking sync.WaitGroup
	for i, p := range peers {
		if p.Reachable {
			asking.Go(func() {
				if text, err := hub.Call(ctx, p.Node, refusedPostsCall, nil); err != nil || json.Unmarshal(text, &answers[i]) != nil {
					answers[i] = nil // a node that is away has a finding of its own
				}
			})
		}
	}
	asking.Wait()
	return slices.Concat(answers...)
}

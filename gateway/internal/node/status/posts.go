package status

import (
	"context"
	"encoding/json"
	"io"
	"slices"
	"sync"

	"forebay/internal/api"
	"forebay/replicate/peer"
)

// refusedPostsCall asks a node which posts it has refused. A node before 0.4 does not know it.
const refusedPostsCall = "refusedPosts"

// refusedPosts lists what this node's own listeners have refused lately.
func (v *Reporter) refusedPosts() (list []api.RefusedPosts) {
	for _, r := range v.Posts.Refusals() {
		list = append(list, api.RefusedPosts{
			Node: v.InForce.First.Node.ID, Receiver: r.Receiver, Code: r.Code, Posts: r.Posts,
			First: r.First.UTC(), Last: r.Last.UTC(), Client: r.Client, Reason: r.Reason,
		})
	}
	return list
}

func (v *Reporter) serveRefusedPosts(hub *peer.Hub) {
	hub.Handle(refusedPostsCall, func(_ context.Context, _ peer.Call, out io.Writer) error {
		return json.NewEncoder(out).Encode(v.refusedPosts())
	})
}

// RefusedElsewhere implements admin.RefusalGatherer. It asks every node, because one that leads no
// lane takes posts too.
func (n *ClusterReporter) RefusedElsewhere(ctx context.Context) []api.RefusedPosts {
	hub := n.Own.Lanes.Hub()
	if hub == nil || len(n.Own.InForce.File().HTTPSources()) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, n.Own.Lanes.AskTimeout())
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

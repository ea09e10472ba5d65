package admin

import (
	"context"

	"forebay/internal/api"
)

// RefusalGatherer is a node of a cluster that can ask the others for their refused posts.
type RefusalGatherer interface {
	// RefusedElsewhere leaves out the nodes that do not answer soon.
	RefusedElsewhere(ctx context.Context) []api.RefusedPosts
}

// gatherRefusals asks in the background. The channel gives nil for a node that cannot ask.
func gatherRefusals(ctx context.Context, n ClusterNode) <-chan []api.RefusedPosts {
	refused := make(chan []api.RefusedPosts, 1)
	go func() {
		if gatherer, ok := n.(RefusalGatherer); ok {
			refused <- gatherer.RefusedElsewhere(ctx)
		}
		close(refused)
	}()
	return refused
}

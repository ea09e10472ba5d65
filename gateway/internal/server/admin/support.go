package admin

import (
	"context"
	"fmt"
	"net/http"

	"forebay/internal/api"
)

// Supporter is a [Node] that gathers reports.
type Supporter interface {
	// Support returns the report of a member, which it asks over the connection between nodes.
	// "" means this node.
	Support(ctx context.Context, node string) (api.SupportReport, error)
}

func supportRoutes(node Node) []Route {
	return []Route{{
		Pattern: "GET /api/v1/support", Who: Operators, Summary: "Returns one node's part of a support bundle.",
		Query:  []Parameter{{"node", "n1", "The member to report on. The default is the node that receives the request."}},
		Answer: api.SupportReport{},
		Serve: endpoint(func(r *http.Request) (any, error) {
			supporter, ok := node.(Supporter)
			if !ok {
				return nil, fmt.Errorf("%w: this node does not produce support reports", api.ErrNotFound)
			}
			return supporter.Support(r.Context(), r.URL.Query().Get("node"))
		}),
	}}
}

package admin

import (
	"context"
	"net/http"

	"forebay/internal/api"
)

// DeletionKeeper stores the deletions that an operator has accepted. A [Node] may implement it. Each
// change returns when it is durable in all lanes, and can safely be repeated.
type DeletionKeeper interface {
	Deletions(ctx context.Context) (api.Deletions, error)
	AcceptDeletion(ctx context.Context, sink string, d api.Deletion) (api.DeletionChanged, error)
	RevokeDeletion(ctx context.Context, sink, id string) (api.DeletionChanged, error)
}

func deletionRoutes(node Node) []Route {
	keeper, able := node.(DeletionKeeper)
	routes := []Route{{
		Pattern: "GET /api/v1/deletions", Summary: "Lists the records whose rows were deleted on purpose, as offsets and keyed hashes.",
		Answer: api.Deletions{},
		Serve:  endpoint(func(r *http.Request) (any, error) { return keeper.Deletions(r.Context()) }),
	}, {
		Pattern: "POST /api/v1/sinks/{name}/deletions", Summary: "Stores a deletion that `forebay audit --accept-deleted` has computed.",
		Body: api.Deletion{ID: "5d1c09e2a7f3"}, Answer: api.DeletionChanged{},
		Serve: withBody(func(r *http.Request, d api.Deletion) (any, error) {
			return keeper.AcceptDeletion(r.Context(), r.PathValue("name"), d)
		}),
	}, {
		Pattern: "POST /api/v1/sinks/{name}/deletions/{id}/revoke", Summary: "Revokes a deletion, so that a repair can restore its rows.",
		Answer: api.DeletionChanged{},
		Serve: endpoint(func(r *http.Request) (any, error) {
			return keeper.RevokeDeletion(r.Context(), r.PathValue("name"), r.PathValue("id"))
		}),
	}}
	for i := 0; i < len(routes) && !able; i++ {
		routes[i].Serve = endpoint(func(*http.Request) (any, error) { return nil, api.ErrNotFound })
	}
	return routes
}

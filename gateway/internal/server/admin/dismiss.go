package admin

import (
	"context"
	"net/http"

	"forebay/internal/api"
	"forebay/internal/notice"
)

// Dismisser removes the saved warnings of a sink. A [Node] may implement it.
type Dismisser interface {
	// DismissWarnings returns when the removal is durable in all lanes.
	DismissWarnings(ctx context.Context, name string, order api.Dismissal) (api.Dismissed, error)
}

func dismissRoutes(node Node) []Route {
	dismisser, able := node.(Dismisser)
	return []Route{{
		Pattern: "POST /api/v1/sinks/{name}/dismiss", Summary: "Removes saved warnings of a sink. A warning returns with the next record that has its problem.",
		Body: api.Dismissal{Codes: []notice.Code{notice.UnstoredField}}, Answer: api.Dismissed{},
		Serve: withBody(func(r *http.Request, order api.Dismissal) (any, error) {
			if !able {
				return nil, api.ErrNotFound
			}
			return dismisser.DismissWarnings(r.Context(), r.PathValue("name"), order)
		}),
	}}
}

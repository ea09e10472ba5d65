package admin

import (
	"context"
	"net/http"

	"forebay/internal/api"
)

// Skipper lets a sink go on past a record. A [Node] may implement it.
type Skipper interface {
	// SkipRecord returns when the record is durably parked.
	SkipRecord(ctx context.Context, name string, order api.SinkSkip) (api.SinkSkipped, error)
}

func skipRoutes(node Node) []Route {
	skipper, able := node.(Skipper)
	return []Route{{
		Pattern: "POST /api/v1/sinks/{name}/skip", Summary: "Parks the record that is blocking a sink in one lane, or shows that record in a dry run.",
		Body: api.SinkSkip{DryRun: true}, Answer: api.SinkSkipped{},
		Serve: withBody(func(r *http.Request, order api.SinkSkip) (any, error) {
			if !able {
				return nil, api.ErrNotFound
			}
			return skipper.SkipRecord(r.Context(), r.PathValue("name"), order)
		}),
	}}
}

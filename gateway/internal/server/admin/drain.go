package admin

import (
	"context"
	"net/http"

	"forebay/internal/api"
)

// Drainer empties the log into the sinks. A [Node] may implement it.
type Drainer interface {
	// Drain takes one step in all lanes, and waits for no delivery. The hold, or its end, is
	// durable when it returns nil. It is safe to repeat.
	Drain(ctx context.Context, order api.DrainOrder) (api.Drain, error)
}

func drainRoutes(node Node) []Route {
	drainer, ok := node.(Drainer)
	return []Route{{
		Pattern: "POST /api/v1/drain", Summary: "Pauses ingestion and reports what remains to be delivered, or resumes ingestion.",
		Body: api.DrainOrder{DryRun: true}, Answer: api.Drain{},
		Serve: withBody(func(r *http.Request, body api.DrainOrder) (any, error) {
			switch {
			case body.Continue && body.Undo:
				return nil, invalid(`"continue" and "undo" cannot be combined`)
			case !ok:
				return nil, api.ErrNotFound
			}
			return drainer.Drain(r.Context(), body)
		}),
	}}
}

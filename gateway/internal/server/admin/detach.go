package admin

import (
	"context"
	"net/http"

	"forebay/internal/api"
)

// Detacher frees the log from a sink. A [Node] may implement it.
type Detacher interface {
	// DetachSink returns when the sink is durably paused and detached, in all lanes.
	DetachSink(ctx context.Context, name string, order api.DetachOrder) (api.SinkDetached, error)
}

func detachRoutes(node Node) []Route {
	detacher, able := node.(Detacher)
	return []Route{{
		Pattern: "POST /api/v1/sinks/{name}/detach", Summary: "Pauses a sink and detaches it from the log. When the sink is resumed, it backfills from Kafka.",
		Body: api.DetachOrder{DryRun: true, AcceptMissing: true}, Answer: api.SinkDetached{},
		Serve: withBody(func(r *http.Request, order api.DetachOrder) (any, error) {
			if !able {
				return nil, api.ErrNotFound
			}
			return detacher.DetachSink(r.Context(), r.PathValue("name"), order)
		}),
	}}
}

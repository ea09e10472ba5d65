package admin

import (
	"context"
	"net/http"

	"forebay/internal/api"
)

// Rewinder has a sink get batches again. A [Node] may implement it. Changes are durable when a
// method returns nil. After an error some lanes may have changed, and the call can be repeated.
type Rewinder interface {
	// RewindSink pauses a sink and sets it back, in all lanes.
	RewindSink(ctx context.Context, name string, order api.RewindOrder) (api.SinkRewound, error)
	// ResumeSink lets a sink go on, in all lanes.
	ResumeSink(ctx context.Context, name string, accepts api.SinkResumption) error
}

func rewindRoutes(node Node) []Route {
	rewinder, able := node.(Rewinder)
	return []Route{{
		Pattern: "POST /api/v1/sinks/{name}/rewind", Summary: "Pauses a sink and sets it back, and tells what comes again.",
		Body: api.RewindOrder{To: "oldest", DryRun: true}, Answer: api.SinkRewound{},
		Serve: withBody(func(r *http.Request, body api.RewindOrder) (any, error) {
			switch {
			case body.Undo == (body.To != ""):
				return nil, invalid("say either where to rewind to, or undo")
			case !able:
				return nil, api.ErrNotFound
			}
			return rewinder.RewindSink(r.Context(), r.PathValue("name"), body)
		}),
	}}
}

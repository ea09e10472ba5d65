package admin

import (
	"context"
	"net/http"

	"forebay/internal/api"
)

// OffsetControl tells and sets where the receivers are in Kafka. A [Node] may implement it.
type OffsetControl interface {
	// Lag asks Kafka, through the leader of each lane. What cannot be learnt is in Lag.Problems.
	Lag(ctx context.Context) (api.Lag, error)
	// SetOffsets moves partitions. The moves are durable when it returns nil. After an error some
	// may have been made, and the error says so.
	SetOffsets(ctx context.Context, order api.OffsetsOrder) (api.OffsetsSet, error)
}

func offsetRoutes(node Node) []Route {
	offsets, ok := node.(OffsetControl)
	return []Route{{
		Pattern: "GET /api/v1/lag", Who: Readers, Summary: "Returns the Kafka lag of each partition and the age of its oldest unconsumed record.",
		Answer: api.Lag{}, Serve: endpoint(func(r *http.Request) (any, error) {
			if !ok {
				return api.Lag{Partitions: []api.PartitionLag{}, Problems: []string{}}, nil
			}
			return offsets.Lag(r.Context())
		}),
	}, {
		Pattern: "POST /api/v1/offsets/set", Summary: "Sets the next offsets to consume for a topic, and reports how many offsets are repeated or skipped.",
		Body: api.OffsetsOrder{Topic: "clicks", To: "latest", DryRun: true}, Answer: api.OffsetsSet{},
		Serve: withBody(func(r *http.Request, body api.OffsetsOrder) (any, error) {
			switch {
			case body.Topic == "" || body.To == "":
				return nil, invalid(`"topic" and "to" are required: specify the topic and the position to set its offsets to`)
			case !ok:
				return nil, api.ErrNotFound
			}
			return offsets.SetOffsets(r.Context(), body)
		}),
	}}
}

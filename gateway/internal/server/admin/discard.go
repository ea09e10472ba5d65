package admin

import (
	"net/http"
	"slices"

	"forebay/internal/api"
)

func serveDiscard(parked ParkedStore) endpoint {
	return withBody(func(r *http.Request, body api.Discard) (any, error) {
		switch {
		case body.All && len(body.IDs) > 0, !body.All && body.Sink != "":
			return nil, invalid(`specify which parked records to discard: either "ids", or "all" with an optional "sink"`)
		case body.All:
			return parked.DiscardAllParked(r.Context(), body.Lane, body.Sink)
		}
		slices.Sort(body.IDs)
		ids := slices.Compact(body.IDs)
		return api.Discarded{Count: len(ids)}, parked.DiscardParked(r.Context(), body.Lane, ids)
	})
}

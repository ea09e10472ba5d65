package admin

import (
	"net/http"

	"forebay/internal/api"
)

func serveRedrive(parked ParkedStore) endpoint {
	return withBody(func(r *http.Request, body api.Redrive) (any, error) {
		return parked.RedriveParked(r.Context(), body)
	})
}

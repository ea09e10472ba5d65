package apiclient

import (
	"context"
	"net/http"

	"forebay/internal/api"
)

// Lag asks what waits in Kafka.
func (c *Client) Lag(ctx context.Context) (api.Lag, error) {
	return call[api.Lag](ctx, c, http.MethodGet, "/api/v1/lag", nil)
}

// SetOffsets sets the next offsets of a topic.
func (c *Client) SetOffsets(ctx context.Context, order api.OffsetsOrder) (api.OffsetsSet, error) {
	return call[api.OffsetsSet](ctx, c, http.MethodPost, "/api/v1/offsets/set", order)
}

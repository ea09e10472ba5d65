package apiclient

import (
	"context"
	"net/http"
	"net/url"

	"forebay/internal/api"
)

// SkipRecord parks the record at which a sink stands in one lane, or only shows it.
func (c *Client) SkipRecord(ctx context.Context, name string, order api.SinkSkip) (api.SinkSkipped, error) {
	return call[api.SinkSkipped](ctx, c, http.MethodPost, "/api/v1/sinks/"+url.PathEscape(name)+"/skip", order)
}

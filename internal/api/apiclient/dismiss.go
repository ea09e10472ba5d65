package apiclient

import (
	"context"
	"net/http"
	"net/url"

	"forebay/internal/api"
)

// DismissWarnings removes saved warnings of a sink, in all lanes.
func (c *Client) DismissWarnings(ctx context.Context, name string, order api.Dismissal) (api.Dismissed, error) {
	return call[api.Dismissed](ctx, c, http.MethodPost, "/api/v1/sinks/"+url.PathEscape(name)+"/dismiss", order)
}

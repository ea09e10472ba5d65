package apiclient

import (
	"context"
	"net/http"
	"net/url"

	"forebay/internal/api"
)

// Deletions lists the accepted deletions of all sinks.
func (c *Client) Deletions(ctx context.Context) (api.Deletions, error) {
	return call[api.Deletions](ctx, c, http.MethodGet, "/api/v1/deletions", nil)
}

// AcceptDeletion stores a deletion in all lanes. It can safely be repeated.
func (c *Client) AcceptDeletion(ctx context.Context, sink string, d api.Deletion) (api.DeletionChanged, error) {
	return call[api.DeletionChanged](ctx, c, http.MethodPost, "/api/v1/sinks/"+url.PathEscape(sink)+"/deletions", d)
}

// RevokeDeletion removes a deletion from all lanes.
func (c *Client) RevokeDeletion(ctx context.Context, sink, id string) (api.DeletionChanged, error) {
	return call[api.DeletionChanged](ctx, c, http.MethodPost, "/api/v1/sinks/"+url.PathEscape(sink)+"/deletions/"+url.PathEscape(id)+"/revoke", nil)
}

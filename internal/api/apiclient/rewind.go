package apiclient

import (
	"context"
	"net/http"
	"net/url"

	"forebay/internal/api"
)

// RewindSink sets a sink back, or undoes that.
func (c *Client) RewindSink(ctx context.Context, name string, order api.RewindOrder) (api.SinkRewound, error) {
	return call[api.SinkRewound](ctx, c, http.MethodPost, "/api/v1/sinks/"+url.PathEscape(name)+"/rewind", order)
}

// ResumeSink lets a sink go on, and says what the operator accepts.
func (c *Client) ResumeSink(ctx context.Context, name string, accepts api.SinkResumption) error {
	_, err := call[struct{}](ctx, c, http.MethodPost, "/api/v1/sinks/"+url.PathEscape(name)+"/resume", accepts)
	return err
}

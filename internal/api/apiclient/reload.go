package apiclient

import (
	"context"
	"net/http"

	"forebay/internal/api"
)

// Reload makes all nodes take their files.
func (c *Client) Reload(ctx context.Context, r api.ReloadRequest) (api.Reloaded, error) {
	return call[api.Reloaded](ctx, c, http.MethodPost, "/api/v1/config/reload", r)
}

// ConfigHistory asks for the changes of the configuration, newest first.
func (c *Client) ConfigHistory(ctx context.Context) ([]api.ConfigEvent, error) {
	return call[[]api.ConfigEvent](ctx, c, http.MethodGet, "/api/v1/config/history", nil)
}

// LimitRate overrides the maxRate of a receiver, or clears the override.
func (c *Client) LimitRate(ctx context.Context, r api.LimitRequest) (api.RateLimits, error) {
	return call[api.RateLimits](ctx, c, http.MethodPost, "/api/v1/receiver/limit", r)
}

// RateLimits returns the limits in force for one receiver, or for all if receiver is empty.
func (c *Client) RateLimits(ctx context.Context, receiver string) (api.RateLimits, error) {
	limits := api.RateLimits{Limits: []api.RateLimit{}}
	status, err := c.Status(ctx)
	if status.Config != nil {
		for _, l := range status.Config.Limits {
			if receiver == "" || receiver == l.Receiver {
				limits.Limits = append(limits.Limits, l)
			}
		}
	}
	return limits, err
}

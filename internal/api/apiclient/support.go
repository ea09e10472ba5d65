package apiclient

import (
	"context"
	"net/http"
	"net/url"

	"forebay/internal/api"
)

// Support asks for the report of a member. "" means the node that answers.
func (c *Client) Support(ctx context.Context, node string) (api.SupportReport, error) {
	answer, err := c.send(ctx, http.MethodGet, "/api/v1/support?"+url.Values{"node": {node}}.Encode(), nil, supportTimeout)
	if err != nil {
		return api.SupportReport{}, err
	}
	defer answer.Body.Close()
	return decode[api.SupportReport](c, answer)
}

// supportTimeout bounds the request for a report. A node asks others for several parts of it.
const supportTimeout = 3 * readTimeout

// Address returns the URL that the client asks, or several with commas.
func (c *Client) Address() string { return c.base }

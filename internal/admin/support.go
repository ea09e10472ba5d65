package admin

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
)

// SupportReport is /api/v1/support: what a maintainer needs to know of one node. It holds no
// secret and no part of a record, whoever asks.
type SupportReport struct {
	Node string `json:"node"`
	// Members names the nodes of its cluster, as far as it knows them.
	Members []string `json:"members"`
	// Files maps the name of a file to its text.
	Files map[string]string `json:"files"`
	// Missing says what could not be gathered, and why.
	Missing []string `json:"missing"`
}

// Supporter is a [Node] that gathers reports.
type Supporter interface {
	// Support returns the report of a member, which it asks over the connection between nodes.
	// "" means this node.
	Support(ctx context.Context, node string) (SupportReport, error)
}

func supportRoutes(node Node) []Route {
	return []Route{{
		Pattern: "GET /api/v1/support", Who: Operators, Summary: "One node's part of a support bundle.",
		Query:  []Parameter{{"node", "n1", "The member to report on. The default is the node that answers."}},
		Answer: SupportReport{},
		Serve: endpoint(func(r *http.Request) (any, error) {
			supporter, ok := node.(Supporter)
			if !ok {
				return nil, fmt.Errorf("%w: this node makes no reports", ErrNotFound)
			}
			return supporter.Support(r.Context(), r.URL.Query().Get("node"))
		}),
	}}
}

// Support asks for the report of a member. "" means the node that answers.
func (c *Client) Support(ctx context.Context, node string) (SupportReport, error) {
	answer, err := c.send(ctx, http.MethodGet, "/api/v1/support?"+url.Values{"node": {node}}.Encode(), nil, supportTimeout)
	if err != nil {
		return SupportReport{}, err
	}
	defer answer.Body.Close()
	return decode[SupportReport](c, answer)
}

// supportTimeout bounds the request for a report. A node asks others for several parts of it.
const supportTimeout = 3 * readTimeout

// Address returns the URL that the client asks, or several with commas.
func (c *Client) Address() string { return c.base }

package apiclient

import (
	"context"

	"forebay/internal/api"
)

// DiagnosedStatus is like Status, but lists the problems whatever version the node runs. A node of
// 0.2 lists none, so the client finds them itself. It ignores the cluster's state if it cannot
// read it.
func (c *Client) DiagnosedStatus(ctx context.Context) (api.Status, error) {
	status, err := c.Status(ctx)
	if err != nil || status.Problems != nil {
		return status, err
	}
	var cluster *api.Cluster
	if known, err := c.Cluster(ctx); err == nil {
		cluster = &known
	}
	status.Problems = api.Diagnose(status, cluster)
	return status, nil
}

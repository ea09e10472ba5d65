package apiclient

import (
	"cmp"
	"context"

	"forebay/internal/api"
	"forebay/internal/notice"
)

// DiagnosedStatus is like Status, but lists the problems and their codes whatever version the node
// runs. A node of 0.2 lists none, so the client finds them itself. It ignores the cluster's state if
// it cannot read it.
func (c *Client) DiagnosedStatus(ctx context.Context) (api.Status, error) {
	status, err := c.Status(ctx)
	for i, f := range status.Problems {
		status.Problems[i].Code = cmp.Or(f.Code, notice.Code(f.Kind))
	}
	if err != nil || status.Problems != nil {
		return status, err
	}
	var cluster *api.Cluster
	if known, err := c.Cluster(ctx); err == nil {
		cluster = &known
	}
	status.SetProblems(cluster)
	return status, nil
}

package admin

import (
	"context"
	"slices"
)

// DiagnosedStatus is like Status, but lists the problems whatever version the node runs. A node of
// 0.2 lists none, so the client finds them itself. It ignores the cluster's state if it cannot
// read it.
func (c *Client) DiagnosedStatus(ctx context.Context) (Status, error) {
	status, err := c.Status(ctx)
	if err != nil || status.Problems != nil {
		return status, err
	}
	var cluster *Cluster
	if known, err := c.Cluster(ctx); err == nil {
		cluster = &known
	}
	status.Problems = diagnose(status, cluster)
	return status, nil
}

// ProblemsOf returns the problems that concern a lane, worst first. They include those of the node
// and of the cluster. The list is nil only if Problems is nil.
func (s Status) ProblemsOf(lane uint32) []Finding {
	return slices.DeleteFunc(slices.Clone(s.Problems), func(f Finding) bool {
		return len(f.Lanes) > 0 && !slices.Contains(f.Lanes, lane)
	})
}

// UnansweredStatus stands in for a status that a client could not get. Its one problem is err.
func UnansweredStatus(err error) Status {
	return Status{
		Reasons:  []string{err.Error()},
		Problems: []Finding{{Severity: SeverityError, Kind: "noAnswer", Text: err.Error()}},
		Lanes:    []Lane{},
	}
}

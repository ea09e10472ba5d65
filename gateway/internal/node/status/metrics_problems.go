package status

import (
	"strconv"

	"forebay/internal/api"
)

// collectProblems diagnoses what this node knows without asking another. It leaves out the lanes
// that other nodes lead, because those nodes report them.
func (c collector) collectProblems(g gauges, all []scrapedLane) {
	status := c.of.Status.nodeStatus()
	for _, l := range all {
		switch {
		case l.leading:
			status.Lanes = append(status.Lanes, l.Lane)
		case l.closed() || l.Leader == "" || l.Leader == status.Node:
			status.Lanes = append(status.Lanes, api.Lane{Lane: l.Lane.Lane, Leader: l.Leader, Problem: l.Problem, Closed: l.Closed})
		default:
			status.Lanes = append(status.Lanes, api.Lane{Lane: l.Lane.Lane, Leader: l.Leader})
		}
	}
	status.SetProblems(nil)
	counts := map[[4]string]float64{}
	for acknowledged, findings := range map[bool][]api.Finding{false: status.Problems, true: status.Acknowledged} {
		for _, f := range findings {
			counts[[...]string{string(f.Code), string(f.Severity), f.Subject, strconv.FormatBool(acknowledged)}]++
		}
	}
	for labels, count := range counts {
		gauges{g.to, labels[:]}.set(c.problems, count)
	}
}

package api

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/base/hint"
	"forebay/internal/notice"
)

// away names the members that do not answer.
func (d *diagnosis) away() []string {
	var names []string
	if d.cluster != nil {
		for _, m := range d.cluster.Members {
			if !m.Reachable {
				names = append(names, m.Node)
			}
		}
	}
	return names
}

func (d *diagnosis) members() {
	if d.cluster == nil {
		return
	}
	for _, m := range d.cluster.Members {
		n := notice.Notice{Code: notice.Node, Next: "Run `forebay operator peers` to see the state of each node."}
		switch lacks := int(d.cluster.Lanes) - m.Votes(); {
		case !m.Reachable:
			n.Code, n.Message = notice.NodeAway, fmt.Sprintf("Node %s (%s) is unreachable", m.Node, m.Address)
			if m.Since != nil {
				n.Message = fmt.Sprintf("Node %s (%s) has been unreachable since %s", m.Node, m.Address, m.Since.UTC().Format("2006-01-02 15:04:05 UTC"))
			}
			n.Message += cmp.Or(prefixed(": ", d.quote(m.Problem)), ".")
			n.Next = d.awayHelp(m.Node)
		case m.Problem != "":
			if (m.Node == d.status.Node && d.repeatsQuote(m.Problem)) || d.stopsALane(m.Problem) {
				continue
			}
			n.Message = fmt.Sprintf("Node %s: %s", m.Node, d.quote(m.Problem))
		case m.Wanted && lacks > 0:
			n.Message = fmt.Sprintf("Node %s is catching up, and is not yet a voter in %d of %d lanes.", m.Node, lacks, d.cluster.Lanes)
			n.Next = "Run `forebay operator peers --wait` to wait until the node has caught up."
		default:
			continue
		}
		d.add(m.Node, nil, n)
	}
	if slices.ContainsFunc(d.status.Lanes, d.leaderless) {
		return // the cluster's problems would repeat the missing leader, or follow from it
	}
	for _, text := range d.cluster.Problems {
		d.add("", nil, notice.Notice{Code: notice.Cluster, Message: "Cluster: " + d.quote(text), Next: d.lookHelp()})
	}
}

// stopsALane tells whether a member's problem is reported already, as that of a lane.
func (d *diagnosis) stopsALane(problem string) bool {
	problem = hint.WithoutCommands(problem)
	return slices.ContainsFunc(d.status.Lanes, func(l Lane) bool {
		return l.Problem != "" && !d.leaderless(l) && strings.Contains(problem, hint.WithoutCommands(l.Problem))
	})
}

// awayHelp says how a node comes back. Only a leader can fill an empty data directory.
func (d *diagnosis) awayHelp(node string) string {
	if slices.ContainsFunc(d.status.Lanes, d.leaderless) {
		return fmt.Sprintf("Start %s again with its existing data directory, because a node with an empty one cannot become a voter while there is no leader. "+
			"Only if half or more of the disks are permanently lost, stop a node whose disk is intact and run `forebay operator recover -c FILE` on that node.", node)
	}
	return fmt.Sprintf("Start %s again, with an empty data directory if its disk is lost. "+
		"Run `forebay operator peers --wait` to wait until the node has rejoined.", node)
}

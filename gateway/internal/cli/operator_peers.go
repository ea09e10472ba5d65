package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/api"
	"forebay/internal/api/apiclient"
	"forebay/internal/base/terminal"
)

func (p *program) peersCommand() *cobra.Command {
	var (
		r    remote
		wait bool
	)
	c := &cobra.Command{
		Use:   "peers",
		Short: "Show the cluster's nodes and the leader of each lane",
		Long: `Shows the state of each node, the leader and the voters of each lane, and the
nodes that are still catching up. It changes nothing.

With --wait, the command returns only when every node is healthy and every lane
has a leader. Use this after forming a cluster, and between the steps of a
rolling restart.`,
		Example: `  # Show the nodes and lanes
  forebay operator peers

  # Wait until the cluster is healthy before restarting the next node
  forebay operator peers --wait`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			ask := r.client().Cluster
			if wait {
				ask = func(ctx context.Context) (api.Cluster, error) {
					return r.client().Await(ctx, apiclient.Goal{AllWell: true}, p.sayProgress)
				}
			}
			cluster, err := ask(c.Context())
			if err != nil {
				return err
			}
			return r.output.writeOn(p.out, p.reportScreen(c), cluster, func(t *terminal.Table) { peersTable(t, cluster) })
		},
	}
	r.register(p, c)
	c.Flags().BoolVar(&wait, "wait", false, "wait until every node is healthy and every lane has a leader, and report progress on stderr")
	return c
}

func peersTable(t *terminal.Table, c api.Cluster) {
	t.Line("gateway %s: %s, %s; reported by %s", c.Gateway, display.Count(len(c.Members), "node"), display.Count(int(c.Lanes), "lane"), c.Node)
	for _, problem := range c.Problems {
		t.Line("problem: %s", terminal.Plain(problem))
	}
	for _, m := range c.Members {
		if m.Problem != "" {
			t.Line("problem: %s: %s", m.Node, terminal.Plain(m.Problem))
		}
	}
	t.Line("")
	t.Row("NODE", "ADDRESS", "STATE", "SINCE", "RELEASE", "CLOCK", "LEADS", "BEHIND")
	for _, m := range c.Members {
		clock, leads, most, behind := "", []string{}, uint64(0), ""
		for _, l := range m.Lanes {
			if l.Role == api.RoleLeader {
				leads = append(leads, fmt.Sprint(l.Lane))
			}
			most = max(most, l.Behind)
		}
		if m.Reachable { // otherwise both are unknown
			clock, behind = fmt.Sprintf("%+d ms", m.ClockSkewMs), fmt.Sprint(most)
		}
		since := ""
		if m.Since != nil {
			since = m.Since.UTC().Format("2006-01-02T15:04:05Z")
		}
		state := m.State()
		if state == api.MemberWell {
			state = display.Wording(t.Screen, state, "healthy")
		}
		t.Row(m.Node, m.Address, state, since, m.Release, clock, strings.Join(leads, " "), behind)
	}
	t.Line("")
	t.Row("LANE", "LEADER", "PREFERRED", "VOTES", "CATCHING UP")
	for lane := range c.Lanes {
		laneRow(t, c, lane)
	}
}

func laneRow(t *terminal.Table, c api.Cluster, lane uint32) {
	preferred := ""
	var votes, learners []string
	for _, m := range c.Members {
		for _, l := range m.Lanes {
			if l.Lane != lane {
				continue
			}
			if l.Preferred {
				preferred = m.Node
			}
			if l.Voter && l.Closed != "" {
				votes = append(votes, m.Node+" (closed)")
			} else if l.Voter {
				votes = append(votes, m.Node)
			} else if m.Wanted && !m.Reachable {
				learners = append(learners, m.Node+" (away)")
			} else if m.Wanted {
				learners = append(learners, fmt.Sprintf("%s (%d to go)", m.Node, l.Behind))
			}
		}
	}
	t.Row(lane, cmp.Or(c.Leader(lane), "none"), preferred, strings.Join(votes, " "), strings.Join(learners, ", "))
}

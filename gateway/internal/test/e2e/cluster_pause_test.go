package e2e_test

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"forebay/internal/base/retry"
	"forebay/internal/test/await"
	"forebay/internal/test/subprocess"
)

const (
	// pauseLength exceeds the default limits on a peer's response, and is well below the election
	// timeout of the test.
	pauseLength = 3 * time.Second
	// betweenPauses is how long all nodes run before the next one is paused.
	betweenPauses = time.Second
)

// FAULTS row 37: the nodes are paused in turn, as under a tight CPU limit. A long election timeout
// keeps the leaders in place and the peers reachable, and an emptied node can be replaced.
func TestClusterPausedNodesStayReachable(t *testing.T) {
	faults(t)
	c := newCluster(t, 371, clusterOptions{settings: func(s *settings) {
		s.cluster += "\nelectionTimeout = \"5s\""
	}})
	c.form(300)
	terms, logged := c.terms(), c.logLengths()

	resume := c.pauseInTurn(0, 1, 2)
	c.expectHealthyFor(2 * nodes * (pauseLength + betweenPauses))
	resume()
	c.expectTerms(terms)
	c.expectReachable(logged, "n1|n2|n3")

	logged = c.logLengths()
	c.failNode(2, c.nodes[2].kill9)
	c.wipe(2)
	c.nodes[2].start()
	resume = c.pauseInTurn(1, 2, 0) // n1 must reach n2 to accept the replacement
	began := time.Now()
	_, errs, code := c.nodes[0].command("operator", "replace", "n3", "--wait")
	if code != 0 {
		t.Errorf("operator replace: exit code %d\n%s", code, errs)
	}
	c.within(maxLag, 2*time.Minute)
	t.Logf("row 37: n3 rejoined in %s", time.Since(began).Round(time.Millisecond))
	resume()
	c.expectTerms(terms[:2]) // n3 led the last lane
	c.expectReachable(logged, "n1|n2")
	c.finish()
}

// pauseInTurn pauses one of the running nodes after another, until resume is called.
func (c *cluster) pauseInTurn(order ...int) (resume func()) {
	var processes []*subprocess.Process
	for _, node := range order {
		processes = append(processes, c.nodes[node].run)
	}
	ctx, cancel := context.WithCancel(c.t.Context())
	var pausing sync.WaitGroup
	pausing.Go(func() {
		for turn := 0; ctx.Err() == nil; turn++ {
			process := processes[turn%len(processes)]
			_ = process.Signal(syscall.SIGSTOP)
			_ = retry.Sleep(ctx, pauseLength)
			_ = process.Signal(syscall.SIGCONT)
			_ = retry.Sleep(ctx, betweenPauses)
		}
	})
	c.t.Cleanup(pausing.Wait)
	return func() {
		cancel()
		pausing.Wait()
	}
}

// expectHealthyFor queries the nodes in turn. Each must be ready, and must report no problem with a
// member or a lane.
func (c *cluster) expectHealthyFor(period time.Duration) {
	c.t.Helper()
	queries, unhealthy, end := 0, 0, time.Now().Add(period)
	await.That(c.t, "the end of the pauses", func() bool {
		node := queries % nodes
		queries++
		if problems := c.nodes[node].problems(); len(problems) > 0 {
			unhealthy++
			c.t.Errorf("%s reports %q", nodeID(node), problems)
		}
		return time.Now().After(end)
	})
	c.t.Logf("row 37: %d of %d queries reported a problem", unhealthy, queries)
}

// problems returns what a node's readiness, member list and status report as wrong.
func (g *gateway) problems() []string {
	ctx := g.t.Context()
	account, err := g.client.Cluster(ctx)
	must(g.t, err)
	problems := account.Problems
	for _, m := range account.Members {
		if !m.Reachable {
			problems = append(problems, fmt.Sprintf("%s is unreachable: %s", m.Node, m.Problem))
		}
	}
	status, err := g.client.Status(ctx)
	must(g.t, err)
	for _, l := range status.Lanes {
		if l.Problem != "" {
			problems = append(problems, l.Problem)
		}
	}
	return append(problems, status.Reasons...)
}

// expectTerms fails the test if one of the first lanes has had an election.
func (c *cluster) expectTerms(want []uint64) {
	c.t.Helper()
	if got := c.terms()[:len(want)]; !slices.Equal(got, want) {
		c.t.Errorf("leadership moved: the terms are %v, and were %v", got, want)
	}
}

// logLengths returns how many bytes each node has logged.
func (c *cluster) logLengths() (lengths []int) {
	for _, n := range c.nodes {
		lengths = append(lengths, len(n.log()))
	}
	return lengths
}

// expectReachable fails the test if a node has logged, beyond the given lengths, that a peer is
// unreachable. peers is a regular expression.
func (c *cluster) expectReachable(logged []int, peers string) {
	c.t.Helper()
	unreachable := regexp.MustCompile(`.*peer is unreachable.* peer=(` + peers + `) .*`)
	for i, n := range c.nodes {
		if found := unreachable.FindAllString(n.log()[logged[i]:], -1); len(found) > 0 {
			c.t.Errorf("%s logged an unreachable peer %d times:\n%s", nodeID(i), len(found), lines(found))
		}
	}
}

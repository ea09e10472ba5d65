package node

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"forebay/internal/test/await"
	"forebay/replicate/state"
	"forebay/sinks"
)

func (r *running) awaitReadyForPosts() {
	r.t.Helper()
	reason := postPorts{r.Node}.notReady
	await.That(r.t, "the node to take posts", func() bool { return reason() == "" }, reason)
}

func TestAStoppingNodeIsNotReadyForPosts(t *testing.T) {
	t.Parallel()
	p := newPlace(t, nil)
	p.sinks += webReceiver(t)
	r := p.startWithout()
	r.awaitReadyForPosts()
	r.lanes.SetStopping() // the lane goes on, so there is no other reason
	if got := (postPorts{r.Node}).notReady(); got != "the node is stopping" {
		t.Errorf("the reason is %q", got)
	}
}

func TestAClusterWithoutAVersionIsNotReadyForPosts(t *testing.T) {
	t.Parallel()
	c := formed(t)
	c.nodes[0].awaitReadyForPosts()
	n1 := postPorts{c.nodes[0].Node}
	await.That(t, "n1 to know the version of n2", func() bool { return n1.VersionOf("n2") == state.Newest })
	// The leader records the version again, so each attempt removes it.
	await.That(t, "the version to be the reason", func() bool {
		for _, n := range c.nodes {
			if _, lead := n.view(); lead != nil && lead.Term.Set(t.Context(), state.VersionKey, state.First.String()) == nil {
				return strings.Contains(postPorts{n.Node}.notReady(), "has not yet confirmed")
			}
		}
		return false
	})
	c.nodes[0].awaitReadyForPosts()
}

// A load balancer must not send requests while all leaders are still opening their sinks.
func TestNoNodeIsReadyForPostsUntilALaneWorks(t *testing.T) {
	t.Parallel()
	c := newTrio(t, newBroker(t, trioPartitions, "clicks"), "clicks")
	for _, p := range c.places {
		p.node += "\nlanes = 1"
		p.sinks += webReceiver(t)
	}
	c.start()
	c.awaitReady()
	for _, n := range c.nodes {
		n.awaitReadyForPosts()
	}
	c.stopTogether()

	opened := make(chan struct{})
	for _, p := range c.places {
		p.sinks += fmt.Sprintf("[sinks.slow.file]\ndir = %q\nshared = true\n", c.shared+"-slow")
		p.with(&fakeSink{name: "slow", open: func(context.Context, sinks.Identity) error { <-opened; return nil }})
	}
	release := sync.OnceFunc(func() { close(opened) })
	defer release()
	c.start()
	await.That(t, "the followers to catch up", func() bool {
		following := 0
		for _, n := range c.nodes {
			if lanes := n.localLanes(); len(lanes) == 1 && lanes[0].CaughtUp.Load() && (postPorts{n.Node}).OtherLeader(0) != "" {
				following++
			}
		}
		return following == 2
	})
	for i, n := range c.nodes {
		if reasons, reason := n.Ready(), (postPorts{n.Node}).notReady(); len(reasons) == 0 || reason == "" {
			t.Errorf("n%d is ready although no lane accepts records: the node says %q, and its receiver %q", i+1, reasons, reason)
		}
	}
	release()
	c.awaitReady()
	for _, n := range c.nodes {
		n.awaitReadyForPosts()
	}
}

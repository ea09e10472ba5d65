package node

import (
	"strings"
	"testing"

	"forebay/internal/test/await"
	"forebay/replicate/state"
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

package node

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"forebay/internal/api"
	"forebay/internal/test/await"
)

// Two nodes are told to step down, and the third leaves the cluster. The two must then lead after
// all.
func TestANodeThatRestsLeadsRatherThanNobody(t *testing.T) {
	t.Parallel()
	c := formed(t)
	n1 := c.nodes[0].inCluster()
	for _, node := range []string{"n1", "n2"} {
		c.nodes[0].change(func(n clusterNode) (api.Change, error) { return n.StepDown(t.Context(), node) })
	}
	await.That(t, "the third node to lead everything", func() bool { return slices.Equal(c.leaders(), []int{2, 2, 2}) }, func() string { return fmt.Sprintf("%+v", c.leaders()) })
	await.That(t, "a member at another address to be refused", func() bool {
		_, err := n1.AddMember(t.Context(), "n2", "127.0.0.1:1")
		if err == nil {
			t.Fatal("a member was added again, at another address")
		}
		return errors.Is(err, api.ErrConflict)
	})
	c.nodes[0].remove("n3")
	var members api.Cluster
	await.That(t, "the third node to be gone", func() bool {
		var err error
		members, err = n1.Cluster(t.Context())
		return err == nil && len(members.Members) == 2 && !slices.Contains(c.leaders(), -1)
	}, func() string { return fmt.Sprintf("%+v", members) })
	c.nodes[2].stop()
	c.produce(0, 20)
	c.awaitDelivered(20)
	c.nodes[1].stop()
	c.nodes[0].stop()
	c.wantOnce(20)
}

// A node that waits to join replaces a member. The cluster then forgets the old member.
func TestANodeIsReplaced(t *testing.T) {
	t.Parallel()
	c := formed(t)
	c.produce(0, 20)
	address := freeAddress(t)
	fourth := newPlace(t, c.broker, "clicks")
	fourth.node = strings.Replace(c.places[0].node, `id = "n1"`, `id = "n4"`, 1) + fmt.Sprintf("\nlisten = %q", address)
	fourth.sinks = c.places[0].sinks
	n4 := fourth.start()
	await.That(t, "the fourth node to wait", func() bool { return len(n4.logs.lines("is waiting to be added")) == 1 }, func() string { return fmt.Sprintf("%+v", n4.logs.lines("")) })
	c.nodes[2].stop()
	n1 := c.nodes[0].inCluster()
	c.nodes[0].change(func(n clusterNode) (api.Change, error) { return n.ReplaceMember(t.Context(), "n3", "n4", address) })
	var now api.Cluster
	await.That(t, "the fourth node to have the third one's place", func() bool {
		now, _ = n1.Cluster(t.Context())
		m, err := now.Member("n4")
		return err == nil && len(now.Members) == 3 && m.Votes() == 3
	}, func() string { return fmt.Sprintf("%+v", now) })
	c.awaitDelivered(20)
	for _, n := range []*running{n4, c.nodes[1], c.nodes[0]} {
		n.stop()
	}
	c.wantOnce(20)
}

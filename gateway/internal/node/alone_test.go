package node

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"forebay/internal/api"
	"forebay/internal/storage/datadir"
	"forebay/internal/test/await"
	"forebay/wal"
)

func (p *place) wantMember(want bool) {
	p.t.Helper()
	if own, err := datadir.OwnerOf(p.path("data")); err != nil || own.Member != want {
		p.t.Fatalf("the data directory says %+v, %v; want a member: %v", own, err, want)
	}
}

// withoutCluster returns the place with [cluster] removed from its configuration.
func (p *place) withoutCluster() *place {
	plain := *p
	plain.node, _, _ = strings.Cut(p.node, "[cluster]")
	return &plain
}

func TestANodeRunsAloneAgain(t *testing.T) {
	t.Parallel()
	c := formed(t)
	n1, p := c.nodes[0], c.places[0]
	c.produce(0, 20)
	c.awaitDelivered(20)
	c.nodes[2].stop()
	n1.remove("n3")
	n1.awaitMembers("n1", "n2")
	p.wantMember(true)
	n1.remove("n2")
	n1.awaitMembers("n1")
	p.wantMember(false)
	c.nodes[1].awaitSays("this node was removed")
	c.nodes[1].stop()
	n1.stop()
	for _, removed := range c.places[1:] {
		removed.wantMember(true)
		if err := removed.withoutCluster().mustFail("has no [cluster]"); !errors.Is(err, datadir.ErrForeignData) {
			t.Errorf("a node that was removed ends with: %v", err)
		}
	}

	for i, q := range []*place{p, p.withoutCluster()} {
		n := q.up()
		c.produce(20+20*i, 20)
		c.awaitDelivered(40 + 20*i)
		n.stop()
	}
	c.wantOnce(60)

	// Damage ends the node, because no other node could repair it.
	names, err := filepath.Glob(p.path("data/lanes/1/log/*"))
	if err != nil || len(names) == 0 {
		t.Fatalf("%v, %v", names, err)
	}
	flip := func() {
		text, err := os.ReadFile(names[0])
		if err != nil {
			t.Fatal(err)
		}
		text[len(text)/2] ^= 1
		if err := os.WriteFile(names[0], text, 0o640); err != nil {
			t.Fatal(err)
		}
	}
	flip()
	for _, q := range []*place{p, p.withoutCluster()} {
		var damage *wal.CorruptError
		if err := q.mustFail("`forebay wal verify -c ", " --lane 1`"); !errors.As(err, &damage) || strings.Contains(err.Error(), "other nodes") {
			t.Errorf("it ends with: %v", err)
		}
	}
	flip()

	// The node stops being alone as soon as another node is added, even before that node answers.
	n1 = p.up()
	n1.change(func(n clusterNode) (api.Change, error) {
		return n.AddMember(t.Context(), "n2", n.config.Cluster.Peers["n2"])
	})
	p.wantMember(true)
	n1.stop()
	_ = p.withoutCluster().mustFail("has no [cluster]")
}

// A member of a cluster must not run by itself just because node.json wrongly says "alone".
func TestAloneIsCheckedAgainstTheLog(t *testing.T) {
	t.Parallel()
	c := formed(t)
	for _, n := range c.nodes {
		n.stop()
	}
	p := c.places[0]
	text, err := os.ReadFile(p.path("data/node.json"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(p.path("data/node.json"), []byte(strings.Replace(string(text), "{", `{"alone": true,`, 1)), 0o640); err != nil {
		t.Fatal(err)
	}
	_ = p.withoutCluster().mustFail("n1, n2 and n3", "`forebay operator recover -c ")
	p.start()
	await.That(t, "node.json to be corrected", func() bool { own, _ := datadir.OwnerOf(p.path("data")); return own.Member })
}

package node

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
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

// rewrite changes the first file that matches a pattern.
func (p *place) rewrite(pattern string, change func([]byte) []byte) {
	p.t.Helper()
	names, err := filepath.Glob(p.path(pattern))
	if err != nil || len(names) == 0 {
		p.t.Fatalf("no file matches %s: %v", pattern, err)
	}
	text, err := os.ReadFile(names[0])
	if err != nil {
		p.t.Fatal(err)
	}
	if err := os.WriteFile(names[0], change(text), 0o640); err != nil {
		p.t.Fatal(err)
	}
}

func flipMiddle(text []byte) []byte {
	text[len(text)/2] ^= 1
	return text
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
	flip := func() { p.rewrite("data/lanes/1/log/*", flipMiddle) }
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
		return n.AddMember(t.Context(), "n2", n1.config.Cluster.Peers["n2"])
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
	p.rewrite("data/node.json", func(text []byte) []byte {
		return bytes.Replace(text, []byte("{"), []byte(`{"alone": true,`), 1)
	})
	_ = p.withoutCluster().mustFail("n1, n2 and n3", "`forebay operator recover -c ")
	p.start()
	await.That(t, "node.json to be corrected", func() bool { own, _ := datadir.OwnerOf(p.path("data")); return own.Member })
}

// A node that is stopped right after its first start must not count as one member of several.
// `wal repair` would refuse its directory, and no other node could repair it.
func TestAClusterOfOneIsAloneFromItsFirstTerm(t *testing.T) {
	t.Parallel()
	p := newClusterOfOne(t, newBroker(t, 1, "clicks"))
	p.node += "\nlanes = 2"
	r := p.start()
	await.That(t, "both lanes to be at work", func() bool {
		lanes := r.localLanes()
		return len(lanes) == 2 && !slices.ContainsFunc(lanes, func(l *localLane) bool { _, lead := l.View(); return lead == nil })
	})
	r.stop()
	p.wantMember(false)
}

// A crash can leave the mark missing. The error must still name the damage and a remedy.
func TestDamageIsNamedWhenNoOtherNodeCanBeAsked(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newClusterOfOne(t, b)
	r := p.up()
	b.produce("clicks", 0, numbers(0, 10)...)
	r.awaitDelivered("files", 10)
	r.stop()
	p.rewrite("data/node.json", func(text []byte) []byte {
		return bytes.Replace(text, []byte(`"alone": true`), []byte(`"alone": false`), 1)
	})
	p.wantMember(true)
	p.rewrite("data/lanes/0/log/*", flipMiddle)
	_ = p.mustFail("cannot repair the log", "log is damaged: ", "`forebay wal verify -c ")
}

package node

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"forebay/internal/test/await"
	"forebay/sinks"
)

// A shared destination is moved, and each node gets the new configuration in turn. A node that
// still points to the old copy leads nothing (HARD-CASES 44).
func TestASharedDestinationIsMovedNodeByNode(t *testing.T) {
	t.Parallel()
	c := formed(t)
	for _, p := range c.places {
		p.machine.retryLead = 100 * time.Millisecond
	}
	c.produce(0, 20)
	c.awaitDelivered(20)
	before, after := c.shared, c.shared+"-big"
	for i, n := range c.nodes {
		n.stop()
		if i == 0 {
			if err := os.Rename(before, after); err != nil {
				t.Fatal(err)
			}
		}
		c.places[i].sinks = strings.Replace(c.places[i].sinks, before, after, 1)
		c.start(i)
		c.produce(20+10*i, 10)
	}
	c.shared = after
	c.awaitReady()
	c.awaitDelivered(50)

	// The sinks may still be renaming the files of their cursors.
	shared := &place{t: t, dir: filepath.Dir(after)}
	shared.copied(filepath.Base(after), filepath.Base(before))
	older := fmt.Sprintf("%s/.forebay.json", before)
	text, err := os.ReadFile(older)
	if err != nil || !strings.Contains(string(text), `"generation":`) {
		t.Fatalf("the moved directory says %s, %v", text, err)
	}
	if err := os.WriteFile(older, []byte(strings.Replace(string(text), `"generation"`, `"was"`, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	c.nodes[0].stop()
	now := c.places[0].sinks
	c.places[0].sinks = strings.Replace(now, after, before, 1)
	c.start(0)
	await.That(t, "the node to say that it has a copy", func() bool {
		return strings.Contains(strings.Join(c.nodes[0].Ready(), "\n"), "an outdated copy that was left behind")
	}, func() string { return fmt.Sprintf("%+v", c.nodes[0].Ready()) })
	c.produce(50, 10)
	c.awaitDelivered(60)
	if slices.Contains(c.leaders(), 0) {
		t.Errorf("the node with the copy leads: %v", c.leaders())
	}
	for _, n := range c.nodes {
		n.stop()
	}
	c.wantOnce(60)
}

// One node has not mounted a sink's disk. The other nodes take over its lanes.
func TestADiskThatOneNodeHasNotMounted(t *testing.T) {
	t.Parallel()
	c := newTrio(t, newBroker(t, trioPartitions, "clicks"), "clicks")
	var away atomic.Bool
	for i, p := range c.places {
		p.machine.quickOpen = patience // a probe that times out would not decline the lane
		p.with(&fakeSink{name: "disk", open: func(_ context.Context, id sinks.Identity) error {
			if i == 0 && away.Load() {
				return id.Unclaimed("there is nothing")
			}
			return nil
		}})
		p.sinks += "[sinks.disk.file]\ndir = \"/disk\"\nshared = true\n"
	}
	c.start()
	c.awaitReady()
	await.That(t, "each node to lead its lane", func() bool { return slices.Equal(c.leaders(), []int{0, 1, 2}) }, func() string { return fmt.Sprintf("%+v", c.leaders()) })
	c.produce(0, 10)
	c.awaitDelivered(10)
	c.nodes[0].stop()
	away.Store(true)
	c.start(0)
	await.That(t, "the node to be given a lead", func() bool {
		_, _ = c.nodes[1].inCluster().TransferLead(t.Context(), 0, "n1")
		return len(c.nodes[0].logs.lines("this node cannot lead the lane", "lane=0", "Check that its disk is mounted")) > 0
	}, func() string { return fmt.Sprintf("%+v", c.leaders()) })
	c.produce(10, 10)
	c.awaitDelivered(20)
	await.That(t, "another node to lead its lane", func() bool { return c.leaders()[0] > 0 }, func() string { return fmt.Sprintf("%+v", c.leaders()) })
	for _, n := range c.nodes {
		n.stop()
	}
	c.wantOnce(20)
}

// A node's own destination must have what that node delivered, and nothing more (HARD-CASES 43).
func TestEachNodeHasItsOwnDestination(t *testing.T) {
	t.Parallel()
	c := newTrio(t, newBroker(t, trioPartitions, "clicks"), "clicks")
	for _, p := range c.places {
		p.sinks = p.fileSink("own", `delivery = "at-least-once"`)
	}
	c.start()
	c.awaitReady()
	had := func() []string {
		var all []string
		for _, p := range c.places {
			all = append(all, p.values("own")...)
		}
		slices.Sort(all)
		return slices.Compact(all)
	}
	arrive := func(n int) {
		t.Helper()
		await.That(t, "all records somewhere", func() bool { return len(had()) >= n*trioPartitions }, func() string { return fmt.Sprintf("%+v", len(had())) })
	}
	total := 0
	for i := range 2 * len(c.nodes) { // each lane is led by each node, twice
		c.produce(total, 10)
		total += 10
		arrive(total)
		i %= len(c.nodes)
		c.nodes[i].stop()
		c.produce(total, 10)
		total += 10
		arrive(total)
		c.start(i)
		c.awaitReady()
	}
	for i, n := range c.nodes {
		if said := n.logs.lines("restored from a copy"); len(said) > 0 {
			t.Errorf("n%d says of a healthy directory: %q", i+1, said)
		}
		for _, l := range n.Status().Lanes {
			for _, s := range l.Sinks {
				if s.LastError != "" {
					t.Errorf("n%d, lane %d: %+v", i+1, l.Lane, s)
				}
			}
		}
	}

	n1 := c.places[0]
	// Elections have decided who led lane 0 so far.
	await.That(t, "n1 to deliver two batches of lane 0", func() bool {
		files, _ := filepath.Glob(n1.path("own/batch-0-*"))
		if len(files) < 2 && c.leaders()[0] == 0 {
			c.produce(total, 10)
			total += 10
			arrive(total)
		}
		return len(files) >= 2
	})
	c.nodes[0].stop()
	had1 := len(n1.values("own"))
	n1.move("own", "newer")
	n1.copied("newer", "own")
	files, err := filepath.Glob(n1.path("own/batch-0-*"))
	if err != nil || len(files) < 2 {
		t.Fatalf("n1 has delivered %q, %v", files, err)
	}
	// Simulate a restore from a copy that has only the first batch.
	for _, name := range files[1:] {
		if err := os.Remove(name); err != nil {
			t.Fatal(err)
		}
	}
	_, rest, _ := strings.Cut(filepath.Base(files[1]), "batch-")
	if err := os.WriteFile(n1.path("own/cursor-0"), []byte(strings.TrimSuffix(rest, ".jsonl")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c.start(0)
	await.That(t, "n1 to get back what it had", func() bool { return len(n1.values("own")) >= had1 }, func() string { return fmt.Sprintf("%+v", len(n1.values("own"))) })
	if said := c.nodes[0].logs.lines("restored from a copy", "lane=0"); len(said) != 1 {
		t.Errorf("n1 says %q", said)
	}
}

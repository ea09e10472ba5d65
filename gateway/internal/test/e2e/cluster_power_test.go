package e2e_test

import (
	"strings"
	"testing"
	"time"

	"forebay/internal/test/faultfs"
)

// restorePower ends a node's power cut. It cuts the power first if that has not happened.
func (c *cluster) restorePower(node int, keep faultfs.Keep) {
	c.t.Helper()
	c.nodes[node].restorePower(c.disks[node], keep)
}

// FAULTS row 4: one node loses power under load, and its unsynced data is gone or torn. The others
// continue, and the node comes back.
func TestClusterPowerCutOfANode(t *testing.T) {
	c := newCluster(t, 121, clusterOptions{disks: true})
	c.form(1000)
	random := newRandom(t)
	for round := range size(2, 30) {
		node := round % nodes
		keep := keeps(round, random.Uint64())
		f := c.failNode(node, func() { c.restorePower(node, keep) })
		at := time.Now()
		c.up()
		c.awaitBalanced(time.Minute)
		t.Logf("row 4: power of %s cut, %v kept: %s; back after %s", nodeID(node), keep, f,
			time.Since(at).Round(time.Millisecond))
	}
	c.finish()
}

// FAULTS row 5: all nodes lose power at once. Kafka deletes all acknowledged records before any
// node starts. Nothing is missing.
func TestClusterPowerCutOfAll(t *testing.T) {
	faults(t)
	c := newCluster(t, 122, clusterOptions{disks: true})
	random := newRandom(t)
	for round := range size(6, 60) {
		if round%2 == 0 {
			c.up()
		} else {
			for _, n := range c.nodes {
				n.start()
			}
		}
		c.load(1000)
		select { // pick a random moment
		case <-time.After(time.Duration(1000+random.IntN(4000)) * time.Millisecond):
		case <-t.Context().Done():
		}
		for _, disk := range c.disks {
			disk.PowerCut()
		}
		for node := range c.nodes {
			c.restorePower(node, keeps(random.IntN(3), random.Uint64()))
		}
		c.forget()
	}
	at := time.Now()
	c.load(1000)
	c.up()
	t.Logf("row 5: well %s after the last start", time.Since(at).Round(time.Millisecond))
	c.finish()
}

// FAULTS row 6: one node loses power right before or after each step of a disk operation. The
// operations are ending a segment, trimming, and taking or installing a snapshot. The other nodes
// continue.
func TestClusterPowerCutAtEachStep(t *testing.T) {
	faults(t)
	c := newCluster(t, 123, clusterOptions{disks: true, wal: `retention = "1s"
snapshotBytes = "1MiB"
compression = "none"`})
	c.pruned = true
	c.up()
	c.heavy(150)
	random := newRandom(t)
	const node = 1
	for i, s := range steps() {
		s.rule.Times = 1
		s.rule.Cut = []faultfs.Cut{faultfs.CutBefore, faultfs.CutAfter}[i%2]
		install := i%3 == 2 && strings.Contains(s.name, "snapshot")
		if install { // an emptied node receives a snapshot, then the log
			c.nodes[node].kill9()
			c.wipe(node)
		}
		cut := c.disks[node].WasCut()
		rule := inject(t, c.disks[node], s.rule)
		if c.nodes[node].run == nil {
			c.nodes[node].start()
		}
		select {
		case <-cut:
		case <-time.After(time.Minute):
			t.Errorf("%s: never came", s.name)
		}
		rule.Remove()
		c.restorePower(node, keeps(random.IntN(3), random.Uint64()))
		c.up()
		t.Logf("row 6: %s (emptied before: %t): back", s.name, install)
	}
	c.finish()
}

package e2e_test

import (
	"fmt"
	"testing"
	"time"

	"forebay/internal/test/await"
)

// back starts a node, and waits until it has caught up and votes in all lanes.
func (c *cluster) back(node int, within time.Duration) time.Duration {
	c.t.Helper()
	at := time.Now()
	if c.nodes[node].run == nil {
		c.nodes[node].start()
	}
	c.awaitHealthy(within)
	return time.Since(at)
}

// FAULTS row 14: a node comes back with an empty disk. The only other running node lacks the last
// acknowledged records. The two are a majority, but must not elect a leader. Only the third node,
// which is down, still has those records. Kafka has deleted them.
func TestClusterAnEmptiedNodeDoesNotVote(t *testing.T) {
	c := newCluster(t, 141, clusterOptions{})
	c.form(1000)
	c.nodes[2].kill9()
	c.intake(c.lanes(), time.Now(), time.Minute) // the third node lacks these records
	c.nodes[1].kill9()
	c.nodes[0].kill9()
	c.forget()
	c.wipe(1)
	c.nodes[1].start()
	c.nodes[2].start()
	c.load(1000)
	before := c.b.committed(c.g.settings.group)
	select { // long enough for many elections
	case <-time.After(time.Duration(size(8, 30)) * time.Second):
	case <-t.Context().Done():
	}
	for lane, leader := range c.leaders() {
		if leader >= 0 {
			t.Errorf("%s leads lane %d by the vote of a node that has forgotten everything", nodeID(leader), lane)
		}
	}
	if after := c.b.committed(c.g.settings.group); sum(after) != sum(before) {
		t.Errorf("offsets were committed without a majority: %v, before %v", after, before)
	}
	at := time.Now()
	c.nodes[0].start()
	c.awaitHealthy(2 * time.Minute)
	t.Logf("row 14: %s after the third was there, all have all and vote", time.Since(at).Round(time.Millisecond))
	c.finish()
}

// FAULTS rows 26 and 27: a node is emptied while a sink is far behind. It is killed repeatedly
// while it receives snapshot and log. In the end it delivers the sink's backlog, with only one
// other node up.
func TestClusterAnEmptiedNodeDeliversWhatItWasGiven(t *testing.T) {
	faults(t)
	c := newCluster(t, 142, clusterOptions{wal: `snapshotBytes = "1MiB"
retention = "1s"`})
	c.pruned = true
	c.form(1000)
	c.change("sinks", "pause", "files")
	c.stopLoad()
	c.p.send(t.Context(), size(4000, 40_000), heavy) // some 25 KB each, compressed
	c.load(1000)
	const node = 2
	c.nodes[node].kill9()
	c.wipe(node)
	random := newRandom(t)
	for range size(5, 20) {
		c.nodes[node].start()
		select { // pick a random moment
		case <-time.After(time.Duration(random.IntN(2000)) * time.Millisecond):
		case <-t.Context().Done():
		}
		c.nodes[node].kill9()
	}
	t.Logf("rows 26 and 27: back after %s", c.back(node, 3*time.Minute).Round(time.Millisecond))
	c.stopLoad()
	c.nodes[0].kill9()
	c.g = c.nodes[node]
	c.load(1000)
	c.intake(c.lanes(), time.Now(), time.Minute)
	for lane := range nodes {
		c.change("operator", "transfer", fmt.Sprint(lane), nodeID(node))
	}
	c.change("sinks", "resume", "files")
	c.stopLoad()
	c.expected.update()
	c.complete(2 * time.Minute)
	c.finish()
}

// change runs a command that changes something. It retries while no node can do it.
func (c *cluster) change(args ...string) {
	c.t.Helper()
	said := ""
	await.That(c.t, "a command", func() bool {
		out, errs, code := c.g.command(args...)
		said = out + errs
		return code == 0
	}, func() string { return said }, c.show)
}

package e2e_test

import (
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"
)

// faults skips a scenario unless the full set was asked for.
func faults(t *testing.T) {
	t.Helper()
	if !allFaults() && !soak() {
		t.Skip("skipped: `make faults` runs it")
	}
}

// allFaults reports whether all of FAULTS was asked for, including its time limits.
func allFaults() bool { return os.Getenv("FOREBAY_FAULTS") != "" }

// failover holds the times observed after one node went away.
type failover struct {
	intake []span // for each lane that it led: until the lane took in newer records
	others []span // the longest pause of each other lane meanwhile
}

// failNode applies a fault to a node under load. It waits until other nodes take in records for
// the lanes that it led.
func (c *cluster) failNode(node int, do func()) (f failover) {
	c.t.Helper()
	leaders, at := c.leaders(), time.Now()
	do()
	marks := c.b.ends(c.expected.topics...)
	for lane, leader := range leaders {
		if leader == node {
			f.intake = append(f.intake, span{at, c.intakeBeyond(marks, uint32(lane), time.Minute)})
		}
	}
	for lane, leader := range leaders {
		if leader != node {
			c.intakeBeyond(marks, uint32(lane), time.Minute)
			f.others = append(f.others, c.monitor.pause(uint32(lane), at))
		}
	}
	return f
}

func (f failover) String() string {
	return fmt.Sprintf("its lanes took in records after %s; longest pauses of the others %s", f.intake, f.others)
}

// FAULTS rows 1 and 2: each node is killed in turn under load. Another node takes over the lane
// that it led. The other lanes continue.
func TestClusterANodeIsKilled(t *testing.T) {
	c := newCluster(t, 101, clusterOptions{})
	c.form(1000)
	for round := range size(nodes, 20) {
		node := round % nodes
		f := c.failNode(node, c.nodes[node].kill9)
		t.Logf("rows 1 and 2: %s killed: %s", nodeID(node), f)
		c.limit("row 1: others take over", takesOver, f.intake...)
		c.limit("row 2: a follower is killed", followerGone, f.others...)
		c.up()
		c.awaitBalanced(time.Minute)
	}
	c.finish()
}

// FAULTS row 3: all nodes are killed at once, repeatedly, at random moments. Kafka then deletes
// all acknowledged records. Each time the whole log is replayed with the same cuts.
func TestClusterAllAreKilled(t *testing.T) {
	faults(t)
	c := newCluster(t, 102, clusterOptions{})
	random := newRandom(t)
	for round := range size(6, 40) {
		if round%3 == 0 {
			for _, n := range c.nodes {
				n.start()
			}
		} else {
			c.up()
		}
		c.load(1000)
		select { // pick a random moment
		case <-time.After(time.Duration(random.IntN(4000)) * time.Millisecond):
		case <-t.Context().Done():
		}
		for _, n := range c.nodes {
			n.kill9()
		}
		c.forget()
		c.output.scan(t)
		c.output.unchanged(t)
	}
	at := time.Now()
	c.load(1000)
	c.up()
	t.Logf("row 3: well %s after the last start", time.Since(at).Round(time.Millisecond))
	c.finish()
}

// forget stops the load, and deletes all acknowledged records from Kafka. If the log has lost any
// of them, nobody can read them again.
func (c *cluster) forget() {
	c.t.Helper()
	c.stopLoad()
	c.expected.update() // read the records before they are deleted
	c.b.deleteBelow(c.b.committed(c.g.settings.group))
}

// FAULTS row 36: each node in turn gets SIGTERM and is restarted, under load. It hands over its
// lanes and exits with 0.
func TestClusterRollingRestart(t *testing.T) {
	c := newCluster(t, 103, clusterOptions{})
	c.form(1000)
	at := time.Now()
	for node := range c.nodes {
		began := time.Now()
		_ = c.nodes[node].run.Signal(syscall.SIGTERM)
		if code := c.nodes[node].exit(35 * time.Second); code != 0 {
			t.Errorf("%s: exit code %d after SIGTERM, want 0", nodeID(node), code)
		}
		took := time.Since(began)
		c.up()
		c.awaitBalanced(time.Minute)
		t.Logf("row 36: %s ended after %s, all well after %s", nodeID(node),
			took.Round(time.Millisecond), time.Since(began).Round(time.Millisecond))
	}
	longest := c.pause(at)
	t.Logf("row 36: longest pause of any lane's intake %s", longest)
	c.limit("row 36: all are restarted in turn", restarted, longest)
	c.finish()
}

// FAULTS row 24: a leader is stopped with SIGSTOP, and continues long after others have taken
// over. Nothing from its stale term reaches the sink.
func TestClusterAStoppedNodeGoesOn(t *testing.T) {
	faults(t)
	c := newCluster(t, 104, clusterOptions{})
	c.form(1000)
	for node := range size(2, 6) {
		node %= nodes
		process := c.nodes[node].run
		f := c.failNode(node, func() { _ = process.Signal(syscall.SIGSTOP) })
		select { // the node is stopped this long
		case <-time.After(time.Duration(size(10, 30)) * time.Second):
		case <-t.Context().Done():
		}
		_ = process.Signal(syscall.SIGCONT)
		t.Logf("row 24: %s stopped: %s", nodeID(node), f)
		c.awaitHealthy(time.Minute)
		c.awaitBalanced(time.Minute)
	}
	c.finish()
}

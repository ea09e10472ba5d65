package e2e_test

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"forebay/internal/api"
	"forebay/internal/test/await"
	"forebay/internal/test/faultfs"
)

// FAULTS row 15: a node's disk is completely full. Its lanes move to the other nodes, and come
// back when there is room.
func TestClusterADiskIsFull(t *testing.T) {
	faults(t)
	c := newCluster(t, 151, clusterOptions{disks: true})
	c.pruned = true // a full disk releases delivered batches early
	c.form(1000)
	for node := range nodes {
		f := c.failNode(node, func() { c.disks[node].SetCapacity(c.disks[node].Used()) })
		await.That(t, "the node with the full disk to lead nothing",
			func() bool { return len(c.leads(node)) == 0 }, c.show)
		t.Logf("row 15: disk of %s full: %s", nodeID(node), f)
		c.limit("row 15: others lead", diskGone, f.intake...)
		c.disks[node].SetCapacity(0)
		c.restartEnded(node)
		c.awaitHealthy(time.Minute)
		c.awaitBalanced(2 * time.Minute)
	}
	c.finish()
}

// restartEnded restarts a node if a fault has ended its process. The node must have logged why.
func (c *cluster) restartEnded(node int) {
	c.t.Helper()
	n := c.nodes[node]
	select {
	case <-n.run.Done():
		if code := n.exit(time.Second); code != 1 {
			c.t.Errorf("%s: exit code %d, want 1", nodeID(node), code)
		}
		if !strings.Contains(n.sinceStart(), "forebay is exiting") {
			c.t.Errorf("%s does not say why it ended", nodeID(node))
		}
		n.start()
	default:
	}
}

// FAULTS row 16: the disks of all nodes are nearly full. Intake pauses everywhere, and resumes by
// itself when there is room. Nothing is lost.
func TestClusterAllDisksAreNearlyFull(t *testing.T) {
	faults(t)
	c := newCluster(t, 152, clusterOptions{disks: true})
	c.pruned = true // delivered batches are released first
	c.form(1000)
	c.change("sinks", "pause", "files")
	for _, disk := range c.disks {
		disk.SetCapacity(disk.Used() + 100<<20) // wal.minFree is 64 MiB
	}
	held := func() (n int) {
		for _, lane := range c.g.status().Lanes {
			if lane.Intake.HeldBy == "wal.minFree" {
				n++
			}
		}
		return n
	}
	c.heavy(1000)
	await.That(t, "the intake of all lanes to be held", func() bool { return held() == nodes }, c.show)
	c.stopLoad()
	for _, disk := range c.disks {
		disk.SetCapacity(0)
	}
	at := time.Now()
	await.That(t, "the intake to go on", func() bool { return held() == 0 }, c.show)
	pause := span{at, time.Now()}
	t.Logf("row 16: the intake goes on %s after there is room", pause)
	c.limit("row 16: the intake goes on", healed, pause)
	c.change("sinks", "resume", "files")
	c.finish()
}

// FAULTS rows 15 and 16: the disks of two of three nodes are full.
//
// First they fill completely at once, under load. Both nodes exit, and after a restart they run on
// their reserve. Then they fill slowly, and neither node exits. Both times the third node holds
// the intake before the others run out of space. It resumes by itself when there is room.
func TestClusterTwoDisksAreFull(t *testing.T) {
	faults(t)
	c := newCluster(t, 156, clusterOptions{disks: true})
	c.pruned = true
	third, full := c.nodes[2], []int{0, 1}
	held := func() (n int) {
		status, err := third.localStatus(t.Context())
		for _, lane := range status.Lanes {
			if err == nil && lane.Role == api.RoleLeader && lane.Intake.HeldBy == "wal.minFree of others: n1, n2" {
				n++
			}
		}
		return n
	}
	c.form(1000)
	for _, node := range full {
		c.disks[node].SetCapacity(c.disks[node].Used())
	}
	await.That(t, "the third node to lead all and hold the intake", func() bool {
		for _, node := range full {
			c.restartEnded(node)
		}
		return held() == nodes
	}, c.show)
	starts := c.nodes[0].runs + c.nodes[1].runs
	c.disks[0].SetCapacity(0)
	t.Logf("row 15: two disks full to the last byte: %d starts of their nodes in all; the intake goes on %s after there is room on one",
		starts, c.intake(c.lanes(), time.Now(), time.Minute).Round(time.Millisecond))
	c.disks[1].SetCapacity(0)
	c.restartEnded(1) // one full disk does not hold the intake
	c.awaitHealthy(time.Minute)
	c.awaitBalanced(time.Minute)

	c.change("sinks", "pause", "files")
	for _, node := range full {
		c.disks[node].SetCapacity(c.disks[node].Used() + 100<<20) // wal.minFree is 64 MiB
	}
	c.heavy(1000)
	await.That(t, "the third node to hold the intake of all", func() bool { return held() == nodes }, c.show)
	c.load(1000)
	for _, node := range full {
		c.nodes[node].alive()
		t.Logf("row 16: held with %d MiB free on %s", free(t, c.nodes[node].dataDir())>>20, nodeID(node))
		c.disks[node].SetCapacity(0)
	}
	t.Logf("row 16: the intake goes on %s after there is room",
		c.intake(c.lanes(), time.Now(), time.Minute).Round(time.Millisecond))
	c.change("sinks", "resume", "files")
	c.finish()
}

// FAULTS row 17: a write or a sync fails on one node. The node exits with a clear reason, others
// lead, and the next start continues.
func TestClusterADiskFails(t *testing.T) {
	faults(t)
	c := newCluster(t, 153, clusterOptions{disks: true})
	c.form(1000)
	for node, rule := range []faultfs.Rule{
		{Path: "**/lanes/*/log/*", Op: faultfs.OpSync, Errno: syscall.EIO},
		{Path: "**/lanes/*/log/*", Op: faultfs.OpWrite, Errno: syscall.EIO},
		{Path: "**/lanes/*/log/*", Op: faultfs.OpWrite, Short: 5000, Errno: syscall.ENOSPC},
	} {
		var injected *faultfs.Injection
		f := c.failNode(node, func() {
			injected = inject(t, c.disks[node], rule)
			<-c.nodes[node].run.Done()
		})
		injected.Remove()
		t.Logf("row 17: %v on %s: %s", rule.Errno, nodeID(node), f)
		c.restartEnded(node)
		c.awaitHealthy(time.Minute)
		c.awaitBalanced(time.Minute)
	}
	c.finish()
}

// FAULTS rows 18 and 19: a node's disk hangs for a minute. The node gives up its lanes and sockets
// within wal.stallTimeout, and the majority continues. Once the disk answers, the node is
// restarted and catches up.
func TestClusterADiskHangs(t *testing.T) {
	faults(t)
	const watchdog = 2 * time.Second
	c := newCluster(t, 154, clusterOptions{disks: true, wal: fmt.Sprintf("stallTimeout = %q", watchdog)})
	c.form(1000)
	for node := range size(1, nodes) {
		var hang *faultfs.Injection
		f := c.failNode(node, func() {
			hang = inject(t, c.disks[node], faultfs.Rule{Path: "**/lanes/*/log/*", Op: faultfs.OpSync, Hang: true})
			<-hang.Hit()
		})
		t.Logf("rows 18 and 19: disk of %s hangs, wal.stallTimeout is %s: %s", nodeID(node), watchdog, f)
		c.limit("row 18: others lead", watchdog+afterStall, f.intake...)
		select { // the disk hangs this long
		case <-time.After(time.Minute):
		case <-t.Context().Done():
		}
		hang.Remove()
		if code := c.nodes[node].exit(10 * time.Second); code != 1 {
			t.Errorf("exit code %d, want 1", code)
		}
		at := time.Now()
		c.up()
		c.awaitBalanced(time.Minute)
		t.Logf("row 19: back %s after its start", time.Since(at).Round(time.Millisecond))
	}
	c.finish()
}

// FAULTS row 20: one node's disk writes 5 MB/s. There is no election storm, memory is bounded, and
// intake keeps the pace of a majority.
func TestClusterASlowDisk(t *testing.T) {
	faults(t)
	const node = 2
	c := newCluster(t, 155, clusterOptions{disks: true, node: `memory = "128MiB"`, wal: `compression = "none"`})
	c.form(500)
	before, at := c.terms(), time.Now()
	rule := inject(t, c.disks[node], faultfs.Rule{Path: "**/data/**", Op: faultfs.OpWrite, BytesPerSecond: 5_000_000})
	c.heavy(400) // some 20 MB/s, replicated to each node
	select {     // the disk is slow this long
	case <-time.After(time.Duration(size(30, 120)) * time.Second):
	case <-t.Context().Done():
	}
	c.stopLoad()
	after := c.terms()
	rule.Remove()
	for i, n := range c.nodes {
		peak := n.peakMemory() >> 20
		t.Logf("row 20: %s: peak memory %d MiB", nodeID(i), peak)
		if peak > 400 {
			t.Errorf("%s: peak memory %d MiB", nodeID(i), peak)
		}
	}
	t.Logf("row 20: terms %v, then %v; longest pause %s", before, after, c.pause(at))
	for lane := range after {
		if after[lane] > before[lane]+2 {
			t.Errorf("lane %d: %d elections", lane, after[lane]-before[lane])
		}
	}
	c.finish()
}

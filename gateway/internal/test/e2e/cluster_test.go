package e2e_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/api"
	"forebay/internal/test/await"
	"forebay/internal/test/faultfs"
)

// cluster is three nodes with one log, a producer and an oracle. The oracle asks the running node
// g. Any node answers for the whole cluster.
type cluster struct {
	*oracle
	nodes   []*gateway
	disks   []*faultfs.FS // by node, if clusterOptions.disks is set
	network *network      // nil: the nodes use the loopback
	monitor *intakeMonitor
	control *control // nil: times are only printed, not checked
	p       *producer
	endLoad func() // set while there is load
}

// clusterOptions configure a scenario's cluster. The zero value is the default.
type clusterOptions struct {
	network    bool  // a separate network that can be cut
	disks      bool  // disks with injectable faults
	partitions int32 // default 6: two for each lane
	wal, node  string
	settings   func(*settings) // changes any other setting
}

const nodes = 3

// newCluster configures the nodes; it starts none.
func newCluster(t *testing.T, seed uint64, s clusterOptions) *cluster {
	t.Helper()
	b := newBroker(t, sharedKafka(t))
	if s.partitions == 0 {
		s.partitions = 6
	}
	topic := b.topic("t", s.partitions)
	c := &cluster{p: b.producer(topic, seed)}
	if s.network {
		c.network = newNetwork(t, nodes)
	}
	peers, files := peersTable(t, func(int) string { return "127.0.0.1" }), filepath.Join(t.TempDir(), "files")
	if s.network {
		peers = peersTable(t, c.network.address) + "\ninsecure = true"
	}
	for i := range nodes {
		all := b.settings(topic)
		all.cluster, all.wal, all.files = peers, s.wal, files
		all.sinks = sharedSink("files", files)
		all.node = fmt.Sprintf("id = %q\n%s", nodeID(i), s.node)
		if s.disks {
			disk, dir := faultyDisk(t)
			c.disks = append(c.disks, disk)
			all.dataDir = filepath.Join(dir, "new", "data")
		}
		if s.settings != nil {
			s.settings(&all)
		}
		g := newNode(t, all)
		if s.network {
			g.host = c.network.hosts[i]
			for _, broker := range b.cluster.Brokers() {
				c.network.outward(i, broker, broker)
			}
			c.network.inward(i, g.http, g.http)
		}
		c.nodes = append(c.nodes, g)
	}
	c.oracle = newOracle(c.nodes[0], b, topic)
	c.monitor = newIntakeMonitor(c)
	if allFaults() {
		c.control = newControl(t)
	}
	t.Cleanup(c.stopLoad)
	return c
}

func nodeID(i int) string { return fmt.Sprintf("n%d", i+1) }

// sharedSink is a file sink whose directory all nodes see.
func sharedSink(name, dir string) string {
	return strings.Replace(fileSink(name, dir, ""), "shared = false", "shared = true", 1)
}

// running lists the nodes that have a process.
func (c *cluster) running() (out []int) {
	for i, n := range c.nodes {
		if n.run != nil {
			out = append(out, i)
		}
	}
	return out
}

// up starts the nodes that do not run, and waits until the cluster is healthy.
func (c *cluster) up() {
	c.t.Helper()
	for _, n := range c.nodes {
		if n.run == nil {
			n.start()
		}
	}
	c.awaitHealthy(2 * time.Minute)
}

// maxLag is how many entries a healthy node may be behind. Under load some are always in flight.
const maxLag = 100

// awaitHealthy is for the end of a fault. It waits until every running node is ready. If all nodes
// run, each must also be caught up and vote in every lane, and the cluster must report no problem.
func (c *cluster) awaitHealthy(within time.Duration) {
	c.t.Helper()
	since := time.Now()
	c.within(maxLag, within)
	c.goesOn(since)
}

// awaitInSync waits until all nodes have every entry. The load must have ended.
func (c *cluster) awaitInSync() { c.t.Helper(); c.within(0, time.Minute) }

func (c *cluster) within(entries uint64, within time.Duration) {
	c.t.Helper()
	var said []string
	await.Within(c.t, "the cluster to be well", within, func() bool {
		said = said[:0]
		running := c.running()
		for _, i := range running {
			c.nodes[i].alive()
			reasons, err := c.nodes[i].client.Ready(c.t.Context())
			if err != nil || len(reasons) > 0 {
				said = append(said, fmt.Sprintf("%s: %q %v", nodeID(i), reasons, err))
			}
		}
		c.g = c.nodes[running[0]]
		if len(said) == 0 && len(running) == len(c.nodes) {
			account, err := c.g.client.Cluster(c.t.Context())
			if err != nil {
				said = append(said, err.Error())
			}
			said = append(said, account.Problems...)
			for _, m := range account.Members {
				for _, l := range m.Lanes {
					if !l.Voter || l.Behind > entries {
						said = append(said, fmt.Sprintf("lane %d of %s: vote %t, %d entries behind", l.Lane,
							m.Node, l.Voter, l.Behind))
					}
				}
			}
		}
		return len(said) == 0
	}, func() string { return lines(said) }, c.show)
}

// show returns the local status of each running node.
func (c *cluster) show() string {
	var out strings.Builder
	for _, i := range c.running() {
		status, err := c.nodes[i].localStatus(c.t.Context())
		if err != nil {
			fmt.Fprintf(&out, "%s: %v\n", nodeID(i), err)
			continue
		}
		fmt.Fprintf(&out, "%s: %q\n", nodeID(i), status.Reasons)
		for _, l := range status.Lanes {
			fmt.Fprintf(&out, "  lane %d: %s, led by %q, term %d, log %d to %d, held by %q, last cut %s, problem %q\n",
				l.Lane, l.Role, l.Leader, l.Term, l.Log.First, l.Log.Last, l.Intake.HeldBy, l.Batches.LastCut, l.Problem)
		}
	}
	return out.String()
}

// leaders returns each lane's leader, or -1 if no node claims the lane.
func (c *cluster) leaders() []int {
	c.t.Helper()
	var leaders []int
	var terms []uint64
	for _, i := range c.running() {
		status, err := c.nodes[i].localStatus(c.t.Context())
		if err != nil {
			continue // the node may be stopped or hanging
		}
		for _, l := range status.Lanes {
			for int(l.Lane) >= len(leaders) {
				leaders, terms = append(leaders, -1), append(terms, 0)
			}
			if l.Role == api.RoleLeader && l.Term >= terms[l.Lane] {
				leaders[l.Lane], terms[l.Lane] = i, l.Term
			}
		}
	}
	return leaders
}

// leads lists the lanes that a node leads.
func (c *cluster) leads(node int) (lanes []uint32) {
	for lane, leader := range c.leaders() {
		if leader == node {
			lanes = append(lanes, uint32(lane))
		}
	}
	return lanes
}

// awaitBalanced waits until each node leads its preferred lane. Until then, leaders still change.
func (c *cluster) awaitBalanced(within time.Duration) {
	c.t.Helper()
	await.Within(c.t, "each node to lead its lane", within,
		func() bool { return slices.Equal(c.leaders(), []int{0, 1, 2}) }, c.show)
}

// form starts all nodes, waits until they are healthy and balanced, and begins the load.
func (c *cluster) form(perSecond int) {
	c.t.Helper()
	c.up()
	c.awaitBalanced(time.Minute)
	c.load(perSecond)
	c.intake(c.lanes(), time.Now(), time.Minute)
}

func (c *cluster) lanes() (out []uint32) {
	for lane := range c.leaders() {
		out = append(out, uint32(lane))
	}
	return out
}

// load writes records until stopLoad or finish.
func (c *cluster) load(perSecond int) { c.loadOf(perSecond, mixed) }

// heavy is load with records of some 50 KB.
func (c *cluster) heavy(perSecond int) { c.loadOf(perSecond, heavy) }

func (c *cluster) loadOf(perSecond int, makeRecord func(*rand.Rand) *kgo.Record) {
	c.stopLoad()
	ctx, cancel := context.WithCancel(c.t.Context())
	wait := c.p.stream(ctx, perSecond, makeRecord)
	c.endLoad = func() { cancel(); wait() }
}

// stopLoad ends the load.
func (c *cluster) stopLoad() {
	if c.endLoad != nil {
		c.endLoad()
		c.endLoad = nil
	}
}

// finish ends the load, starts all nodes, and checks everything.
func (c *cluster) finish() {
	c.t.Helper()
	c.stopLoad()
	c.up()
	c.awaitInSync()
	c.delivered(2 * time.Minute)
	c.acknowledged(c.p)
	var gaps []any
	c.g.ask(&gaps, "gaps", "list")
	if len(gaps) > 0 {
		c.t.Errorf("gaps: %v", gaps)
	}
	starts := 0
	c.awaitInSync()
	c.stop()
	c.verify()
	logsAgree(c.t, c.nodes...)
	for _, n := range c.nodes {
		starts += n.runs
	}
	c.t.Logf("%d records in %d batches, %d starts", c.output.got.count(), len(c.output.files), starts)
}

// stop ends all nodes at once by SIGTERM.
func (c *cluster) stop() {
	c.t.Helper()
	var running []*gateway
	for _, i := range c.running() {
		running = append(running, c.nodes[i])
	}
	stopTogether(c.t, running...)
}

// stopTogether sends SIGTERM to all nodes at once. A node that is left alone could not finish.
func stopTogether(t *testing.T, running ...*gateway) {
	t.Helper()
	for _, n := range running {
		n.signal(syscall.SIGTERM)
	}
	for _, n := range running {
		if code := n.exit(35 * time.Second); code != 0 {
			t.Errorf("%s: exit code %d after SIGTERM, want 0", n.dir, code)
		}
	}
}

// wipe empties the data directory of a node that does not run.
func (c *cluster) wipe(node int) {
	c.t.Helper()
	if err := os.RemoveAll(c.nodes[node].dataDir()); err != nil {
		c.t.Fatal(err)
	}
	if c.disks != nil {
		// Make the removal durable, so that no power cut brings half of it back.
		c.restorePower(node, faultfs.KeepAll())
	}
}

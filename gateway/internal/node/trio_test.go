package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/base/loopback"
	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/wal"
)

// trio is a cluster of three nodes. It outlasts their restarts.
type trio struct {
	t      testing.TB
	broker *broker
	shared string // the directory that all nodes deliver to
	places []*place
	nodes  []*running // nil where none runs
}

// newTrio configures n1, n2 and n3, which deliver into one directory.
func newTrio(t testing.TB, b *broker, topics ...string) *trio {
	t.Helper()
	c := &trio{t: t, broker: b, shared: filepath.Join(t.TempDir(), "out"), nodes: make([]*running, 3)}
	var peers []string
	for i := range 3 {
		peers = append(peers, fmt.Sprintf("n%d = %q", i+1, freeAddress(t)))
	}
	for i := range 3 {
		p := newPlace(t, b, topics...)
		p.node = fmt.Sprintf("id = \"n%d\"\n[cluster]\npeers = { %s }", i+1, strings.Join(peers, ", "))
		p.sinks = fmt.Sprintf("[sinks.files.file]\ndir = %q\nencoding = \"utf8\"\nshared = true\n", c.shared)
		c.places = append(c.places, p)
	}
	return c
}

// A trio's topic has trioPartitions partitions, each with at most trioMost values.
const (
	trioPartitions = 6
	trioMost       = 10_000
)

// formed gives a cluster that is ready.
func formed(t testing.TB) *trio {
	t.Helper()
	c := newTrio(t, newBroker(t, trioPartitions, "clicks"), "clicks")
	c.start()
	c.awaitReady()
	return c
}

// addresses holds all that freeAddress has given out. A stopped node does not listen on its
// address, and no other test may take it meanwhile.
var addresses struct {
	sync.Mutex
	taken []string
}

func freeAddress(t testing.TB) string {
	t.Helper()
	addresses.Lock()
	defer addresses.Unlock()
	address, err := loopback.Free(addresses.taken...)
	if err != nil {
		t.Fatal(err)
	}
	addresses.taken = append(addresses.taken, address)
	return address
}

// start starts nodes, all of them when none is named.
func (c *trio) start(which ...int) {
	c.t.Helper()
	if len(which) == 0 {
		which = []int{0, 1, 2}
	}
	for _, i := range which {
		c.nodes[i] = c.places[i].start()
	}
}

// leaders returns the index of each lane's leader, or -1 for a lane without one.
func (c *trio) leaders() []int {
	leaders := []int{-1, -1, -1}
	for i, n := range c.nodes {
		if n == nil {
			continue
		}
		for k, local := range n.localLanes() {
			if _, lead := local.View(); lead != nil {
				leaders[k] = i
			}
		}
	}
	return leaders
}

// awaitReady waits until every node that runs is ready.
func (c *trio) awaitReady() {
	c.t.Helper()
	for _, n := range c.nodes {
		if n != nil {
			await.That(c.t, "a node to be ready", func() bool { return len(n.Ready()) == 0 }, func() string { return fmt.Sprintf("%+v", n.Ready()) })
		}
	}
}

func TestThreeNodesFormACluster(t *testing.T) {
	t.Parallel()
	c := formed(t)
	await.That(t, "each node to lead its lane", func() bool { return slices.Equal(c.leaders(), []int{0, 1, 2}) }, func() string { return fmt.Sprintf("%+v", c.leaders()) })
	// One node's suspicion is not enough to replace a live leader (FAULTS 22).
	if c.nodes[1].hub().ConfirmDown("n1", []string{"n1", "n2", "n3"}) {
		t.Error("n2 may stand for election although n1 leads")
	}
	c.produce(0, 100)
	c.awaitDelivered(100)
	await.That(t, "a lane to know what the others take", func() bool {
		lanes := c.nodes[1].localLanes()
		first, _ := lanes[1].View()
		second, _ := lanes[2].View()
		log, _ := lanes[0].otherLanesBytes()
		return first != nil && second != nil && log > 0 && log == first.LogBytes()+second.LogBytes()
	})
	for _, n := range c.nodes {
		n.stop()
	}
	c.wantOnce(100)
}

// Every hand-over makes a node open all sinks again, so a new cluster should need none.
func TestThePreferredNodesLeadANewCluster(t *testing.T) {
	t.Parallel()
	c := newTrio(t, newBroker(t, trioPartitions, "clicks"), "clicks")
	for _, p := range c.places {
		p.node += "\nelectionTimeout = \"5s\"" // so that a slow machine starts no other election
	}
	c.start()
	await.That(t, "a leader for each lane", func() bool { return !slices.Contains(c.leaders(), -1) })
	for k, leader := range c.leaders() {
		if _, lead := c.nodes[k].localLanes()[k].View(); leader != k || lead.Term.Number() != 2 {
			t.Errorf("n%d did not win the first election of lane %d; n%d leads it", k+1, k, leader+1)
		}
	}
}

// produce writes n values to each partition. Their numbers start at from.
func (c *trio) produce(from, n int) {
	c.t.Helper()
	for p := range int32(trioPartitions) {
		c.broker.produce("clicks", p, numbers(int(p)*trioMost+from, n)...)
	}
}

// delivered returns all values in the files, sorted.
func (c *trio) delivered() []string {
	p := *c.places[0]
	p.dir = filepath.Dir(c.shared)
	v := p.values(filepath.Base(c.shared))
	slices.Sort(v)
	return v
}

// awaitDelivered waits until the files have n values of each partition.
func (c *trio) awaitDelivered(n int) {
	c.t.Helper()
	await.That(c.t, "all records in the files", func() bool { return len(c.delivered()) >= n*trioPartitions }, func() string { return fmt.Sprintf("%+v", len(c.delivered())) })
}

// wantOnce checks that the files have the first n values of each partition, each once.
func (c *trio) wantOnce(n int) {
	c.t.Helper()
	var want []string
	for p := range trioPartitions {
		want = append(want, numbers(p*trioMost, n)...)
	}
	slices.Sort(want)
	if got := c.delivered(); !slices.Equal(got, want) {
		c.t.Errorf("the files hold %d records, %d of them different ones, want %d", len(got), len(slices.Compact(slices.Clone(got))), len(want))
	}
}

// A node whose directory was emptied catches up, and then votes again (HARD-CASES 11).
func TestAnEmptiedNodeComesBack(t *testing.T) {
	t.Parallel()
	c := formed(t)
	c.produce(0, 50)
	c.nodes[2].stop()
	if err := os.RemoveAll(c.places[2].path("data")); err != nil {
		t.Fatal(err)
	}
	c.produce(50, 50)
	c.start(2)
	c.awaitReady()
	c.awaitDelivered(100)
	// Its vote counts: the cluster continues after another node stops.
	c.nodes[0].stop()
	c.produce(100, 50)
	c.awaitDelivered(150)
	c.nodes[1].stop()
	c.nodes[2].stop()
	c.wantOnce(150)
}

// At its start, a node mends damage from the other nodes and keeps its vote (HARD-CASES 12). With
// wal.onCorruption = "stop", every start fails instead and changes nothing.
func TestDamageIsMended(t *testing.T) {
	t.Parallel()
	c := formed(t)
	c.produce(0, 200)
	c.awaitDelivered(200)
	c.nodes[2].stop()
	names, err := filepath.Glob(c.places[2].path("data/lanes/1/log/*"))
	if err != nil || len(names) == 0 {
		t.Fatalf("%v, %v", names, err)
	}
	text, err := os.ReadFile(names[0])
	if err != nil {
		t.Fatal(err)
	}
	text[len(text)/2] ^= 1
	if err := os.WriteFile(names[0], text, 0o640); err != nil {
		t.Fatal(err)
	}
	lane, found := c.places[2].path("data/lanes/1"), contents(t, c.places[2].path("data/lanes/1"))
	c.places[2].wal = `onCorruption = "stop"`
	for range 2 {
		var damage *wal.CorruptError
		if err := c.places[2].mustFail(names[0], "`forebay wal verify -c ", " --lane 1`", `wal.onCorruption = "repair"`); !errors.As(err, &damage) {
			t.Errorf("it ends with: %v", err)
		}
	}
	if diff := cmp.Diff(found, contents(t, lane)); diff != "" {
		t.Errorf("the lane was changed (-before +after):\n%s", diff)
	}
	c.places[2].wal = ""
	before := c.places[2].incarnation()
	c.start(2)
	c.awaitReady()
	if said := c.nodes[2].logs.lines("log is damaged"); len(said) != 1 {
		t.Errorf("said %d times: %q", len(said), said)
	}
	if c.places[2].incarnation() != before {
		t.Error("the node is another one now")
	}
	c.produce(200, 50)
	c.awaitDelivered(250)
	for _, n := range c.nodes {
		n.stop()
	}
	c.wantOnce(250)
}

// A lane that cannot be repaired goes into quarantine. The node gets a new copy from the others.
func TestALaneThatCannotBeMended(t *testing.T) {
	t.Parallel()
	c := formed(t)
	c.produce(0, 50)
	c.awaitDelivered(50)
	c.nodes[2].stop()
	if err := os.Truncate(c.places[2].path("data/lanes/1/stable.db"), 0); err != nil {
		t.Fatal(err)
	}
	before := c.places[2].incarnation()
	c.start(2)
	c.awaitReady()
	if c.places[2].incarnation() == before {
		t.Error("the node has forgotten for whom it voted, and is the same")
	}
	if kept, _ := filepath.Glob(c.places[2].path("data/quarantine/1-*")); len(kept) != 1 {
		t.Errorf("put aside: %q", kept)
	}
	c.nodes[0].stop()
	c.produce(50, 50)
	c.awaitDelivered(100)
	c.nodes[1].stop()
	c.nodes[2].stop()
	c.wantOnce(100)
}

// incarnation returns the incarnation of the data directory.
func (p *place) incarnation() string {
	p.t.Helper()
	text, err := os.ReadFile(p.path("data/node.json"))
	if err != nil {
		p.t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(text), `"incarnation": "`)
	return rest[:32]
}

// All three nodes are told to stop together. The running deliveries finish, and are not repeated.
func TestAllStopTogether(t *testing.T) {
	// Not parallel: an election would rightly repeat a delivery.
	c := newTrio(t, newBroker(t, trioPartitions, "clicks"), "clicks")
	var mu sync.Mutex
	times := map[record.BatchID]int{}
	begun, goOn := make(chan struct{}, 1), make(chan struct{})
	for _, p := range c.places {
		p.with(&fakeSink{name: "slow", deliver: func(ctx context.Context, b record.Batch) error {
			mu.Lock()
			times[b.ID]++
			mu.Unlock()
			select {
			case begun <- struct{}{}:
			default:
			}
			select {
			case <-goOn:
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		}})
		p.sinks += "[sinks.slow.stdout]\n"
	}
	c.start()
	c.awaitReady()
	c.produce(0, 10)
	<-begun
	for _, n := range c.nodes {
		n.cancel()
	}
	for _, n := range c.nodes {
		await.That(t, "a node to be stopping", func() bool { return n.lanes.Stopping() })
	}
	// By then a follower that does not stay for its leader has closed its lanes.
	time.AfterFunc(600*time.Millisecond, func() { close(goOn) })
	for _, n := range c.nodes {
		if err := n.end(); err != nil {
			t.Errorf("a graceful stop ended with: %v", err)
		}
	}
	c.start()
	c.awaitReady()
	c.produce(10, 10)
	c.awaitDelivered(20)
	for _, n := range c.nodes {
		n.stop()
	}
	mu.Lock()
	defer mu.Unlock()
	for id, n := range times {
		if n != 1 {
			t.Errorf("batch %s was delivered %d times", id, n)
		}
	}
}

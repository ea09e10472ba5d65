package seeds

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"reflect"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"forebay/internal/record"
	"forebay/replicate"
	"forebay/replicate/peer"
)

const (
	// quickRuns is the number of runs in a plain `go test`. `make seeds` plays 500.
	quickRuns = 4
	faults    = 25
	// waitLimit is in virtual time.
	waitLimit = 3 * time.Minute
)

// cluster is one run.
type cluster struct {
	rng    *rand.Rand
	root   string
	dirs   int
	fresh  byte
	nodes  []*node
	voters []peer.Identity
	net    *network
	events *events
	began  time.Time

	draining  atomic.Bool
	mu        sync.Mutex
	ackedUpTo int64              // all offsets below it were acknowledged
	delivered map[uint64][]int64 // what the sink has, by batch
	back      map[uint64]bool    // the cursors from which the sink was set back
	failed    error
}

// events is the log of a run. It drops Raft's lines beyond maxEvents bytes.
type events struct {
	mu   sync.Mutex
	text bytes.Buffer
}

const maxEvents = 64 << 10

func (e *events) Write(b []byte) (int, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.text.Len() > maxEvents && bytes.Contains(b, []byte("component=raft")) {
		return len(b), nil
	}
	return e.text.Write(b)
}

func (c *cluster) note(format string, args ...any) {
	_, _ = fmt.Fprintf(c.events, "%8.3f %s\n", time.Since(c.began).Seconds(), fmt.Sprintf(format, args...))
}

// openedAgain is logged when a node restarts after replicate.ErrOpenAgain.
const openedAgain = "opens its lane again"

// abort is the panic value that ends a run.
type abort struct{ error }

func (c *cluster) fatal(format string, args ...any) { panic(abort{fmt.Errorf(format, args...)}) }

func (c *cluster) freshDir() string {
	c.dirs++
	dir := fmt.Sprintf("%s/%d", c.root, c.dirs)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		c.fatal("%v", err)
	}
	return dir
}

// play plays one run. It returns the run's log and its failure, if any.
func play(seed uint64, root string) (log string, what error) {
	c := &cluster{
		rng: rand.New(rand.NewPCG(seed, 2)), root: root, events: &events{}, began: time.Now(),
		delivered: map[uint64][]int64{}, back: map[uint64]bool{},
		net: &network{
			rng: rand.New(rand.NewPCG(seed, 3)), transports: map[string]*transport{},
			cut: map[[2]string]bool{},
		},
	}
	defer func() {
		switch r := recover().(type) {
		case nil:
		case abort:
			what = r.error
		default:
			panic(fmt.Sprintf("seed %d: %v\n%s", seed, r, c.events.text.String()))
		}
		for _, n := range c.nodes {
			if n.up() {
				n.generation.Add(1)
				c.net.drop(n.id)
				n.stop()
			}
		}
		log = c.events.text.String()
	}()
	for i := range 3 {
		c.fresh++
		n := &node{c: c, id: fmt.Sprintf("n%d", i+1), dir: c.freshDir()}
		n.who = peer.Identity{Node: n.id, Incarnation: [16]byte{c.fresh}}
		c.nodes, c.voters = append(c.nodes, n), append(c.voters, n.who)
	}
	for _, n := range c.nodes {
		n.start()
	}
	for range faults {
		time.Sleep(time.Duration(c.rng.Int64N(int64(800 * time.Millisecond))))
		c.fault()
	}
	c.quiesce()
	c.compare()
	return "", c.failed
}

// fault injects or ends one fault, and then reaps the processes that must exit.
func (c *cluster) fault() {
	n := c.nodes[c.rng.IntN(len(c.nodes))]
	switch c.rng.IntN(13) {
	case 0, 1:
		n.kill()
	case 2:
		for _, n := range c.nodes {
			n.kill()
		}
	case 3, 4, 5:
		for _, n := range c.nodes {
			n.start()
		}
	case 6:
		c.cut(n.id, c.rng.IntN(3))
	case 7, 8:
		c.note("the network is whole")
		c.net.heal()
	case 9:
		c.net.mu.Lock()
		c.net.lose, c.net.repeat, c.net.delay = c.rng.IntN(20), c.rng.IntN(20), time.Duration(c.rng.IntN(60))*time.Millisecond
		c.note("%d %% are lost, %d %% repeated, up to %v late", c.net.lose, c.net.repeat, c.net.delay)
		c.net.mu.Unlock()
	case 10:
		if c.allVote() {
			n.empty()
		}
	case 11:
		if n.up() {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			c.note("%s hands over: %v", n.id, n.lane.HandOver(ctx, ""))
			cancel()
		}
	case 12:
		if n.up() {
			c.note("the disk of %s fails", n.id)
			n.failing.Store(true)
		}
	}
	c.reap()
}

// reap kills the processes that reported a fatal error.
func (c *cluster) reap() {
	c.net.mu.Lock()
	loop := c.net.loop
	c.net.mu.Unlock()
	if loop != nil {
		c.fatal("%v", loop)
	}
	for _, n := range c.nodes {
		why := n.lost.Load()
		switch {
		case why == nil || !n.up():
		case n.failing.Load():
			n.kill()
		case errors.Is(*why, replicate.ErrOpenAgain):
			c.note("%s %s: %v", n.id, openedAgain, *why)
			n.kill()
			n.start()
		default:
			c.fatal("%s had to end: %v", n.id, *why)
		}
	}
}

func (c *cluster) cut(id string, how int) {
	c.note("%s is cut off (%d)", id, how)
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	for _, n := range c.nodes {
		c.net.cut[[2]string{id, n.id}] = how != 1
		c.net.cut[[2]string{n.id, id}] = how != 0
	}
}

// look returns a node's applied index and identity, and whether it runs.
func (c *cluster) look(n *node) (applied uint64, who peer.Identity, running bool) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	w := c.net.transports[n.id]
	if w == nil || w.isClosed() {
		return 0, peer.Identity{}, false
	}
	return w.applied(), w.who, true
}

// upTo returns the offset below which all records were acknowledged.
func (c *cluster) upTo() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ackedUpTo
}

// allVote reports whether every node is up and knows that all nodes vote. Only then may a node
// lose its disk. It is not enough that the leader and the new voter know (see peer/DESIGN.md,
// "Raft").
func (c *cluster) allVote() bool {
	for _, n := range c.nodes {
		if !n.up() {
			return false
		}
		voters := 0
		for _, m := range n.lane.Members() {
			if m.Voter && slices.ContainsFunc(c.nodes, func(o *node) bool { return o.who == m.Identity }) {
				voters++
			}
		}
		if voters != len(c.nodes) {
			return false
		}
	}
	return true
}

// await waits for a condition, in virtual time. It looks only while the nodes are at rest, because
// a leader's timer may fire at the same instant.
func (c *cluster) await(what string, ok func() bool) {
	for begun := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		synctest.Wait()
		if ok() {
			return
		}
		c.reap()
		if time.Since(begun) > waitLimit {
			for _, n := range c.nodes {
				c.note("%s %+v", n.id, n.lane.Status())
			}
			c.fatal("not within %v: %s", waitLimit, what)
		}
	}
}

// quiesce ends all faults, and waits until everything is replicated and delivered.
func (c *cluster) quiesce() {
	c.note("all faults end")
	c.net.heal()
	for _, n := range c.nodes {
		if n.up() && n.failing.Load() {
			n.kill()
		}
		n.start()
	}
	c.await("all nodes vote", c.allVote)
	// Until a node leads, a node's state may be as old as its last snapshot.
	before := c.upTo()
	c.await("records are taken in", func() bool { return c.upTo() > before })
	c.draining.Store(true)
	c.await("everything is delivered", func() bool {
		for _, n := range c.nodes {
			k, known := n.lane.Sink(sink)
			if !known || k.Behind > 0 || n.lane.Open().Records > 0 ||
				n.lane.AppliedIndex() != c.nodes[0].lane.AppliedIndex() {
				return false
			}
		}
		return true
	})
}

// stateOf returns a lane's state in a comparable form.
func stateOf(l *replicate.Lane) []any {
	id, _ := l.Identity()
	return []any{id, l.Positions(), l.Batches(0, 1<<20), l.Open(), l.Sinks(), l.LastSeq(), l.FirstSeq(), l.Gaps()}
}

// compare checks the nodes against each other, and against the acknowledged records.
func (c *cluster) compare() {
	synctest.Wait()
	first := c.nodes[0]
	want := stateOf(first.lane)
	for _, n := range c.nodes[1:] {
		if got := stateOf(n.lane); !reflect.DeepEqual(got, want) {
			c.fatal("%s knows %v\n%s knows %v", first.id, want, n.id, got)
		}
		c.sameLog(first, n)
	}
	for _, n := range c.nodes {
		for _, b := range n.lane.Batches(0, 1<<20) {
			var got batch
			err := n.lane.ReadBatch(context.Background(), b.ID.Seq, nil, got.take)
			if errors.Is(err, record.ErrReleased) {
				continue // its retention has passed meanwhile
			}
			if err != nil || !reflect.DeepEqual(got.offsets, c.delivered[b.ID.Seq]) {
				c.fatal("batch %d on %s is %v (%v), and was delivered as %v", b.ID.Seq, n.id, got.offsets,
					err, c.delivered[b.ID.Seq])
			}
		}
	}
	position, _ := first.lane.Position(topic, 0)
	next := int64(0)
	for seq := uint64(1); seq <= first.lane.LastSeq(); seq++ {
		for _, offset := range c.delivered[seq] {
			if offset != next {
				c.fatal("batch %d goes on with offset %d, not %d", seq, offset, next)
			}
			next++
		}
	}
	if next != position.Next || next < c.ackedUpTo {
		c.fatal("the sink has %d records, the log took %d, and %d were acknowledged", next, position.Next, c.ackedUpTo)
	}
	c.note("%d records in %d batches", next, first.lane.LastSeq())
}

// sameLog compares the entries that both nodes have.
func (c *cluster) sameLog(a, b *node) {
	bounds := func(n *node) (uint64, uint64) {
		first, err1 := n.log.FirstIndex()
		last, err2 := n.log.LastIndex()
		if err := errors.Join(err1, err2); err != nil {
			c.fatal("%s: %v", n.id, err)
		}
		return first, last
	}
	firstA, lastA := bounds(a)
	firstB, lastB := bounds(b)
	for i := max(firstA, firstB, 1); i <= min(lastA, lastB); i++ {
		var x, y raft.Log
		if err := errors.Join(a.log.GetLog(i, &x), b.log.GetLog(i, &y)); err != nil {
			c.fatal("entry %d: %v", i, err)
		}
		if x.Term != y.Term || x.Type != y.Type || !bytes.Equal(x.Data, y.Data) {
			c.fatal("entry %d differs between %s and %s", i, a.id, b.id)
		}
	}
}

func number(t *testing.T, name string, def uint64) uint64 {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return def
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

// TestRuns plays FOREBAY_RUNS schedules of faults, starting at seed FOREBAY_RUN. A seed fixes the
// schedule but not the order of goroutines. A rare failure may need several runs of its seed.
func TestRuns(t *testing.T) {
	first, n := number(t, "FOREBAY_RUN", 0), number(t, "FOREBAY_RUNS", quickRuns)
	var played, again atomic.Int64
	slots := make(chan struct{}, runtime.GOMAXPROCS(0))
	t.Run("runs", func(t *testing.T) {
		for seed := first; seed < first+n; seed++ {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				t.Parallel()
				slots <- struct{}{}
				defer func() { <-slots }()
				dir := t.TempDir()
				synctest.Test(t, func(t *testing.T) {
					log, what := play(seed, dir)
					// Raft's shutdown does not wait for the call that hands the lead over.
					// This virtual minute lets such a call time out.
					time.Sleep(time.Minute)
					if what != nil {
						t.Errorf("seed %d: %v\n%s", seed, what, log)
					}
					again.Add(int64(strings.Count(log, openedAgain)))
				})
				played.Add(1)
			})
		}
	})
	t.Logf("%d runs of the real Raft were played, from seed %d on; %d lanes had to be opened again",
		played.Load(), first, again.Load())
}

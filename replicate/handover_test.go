package replicate

import (
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"forebay/internal/record"
	"forebay/replicate/peer"
)

// heldUp is a transport that blocks the entries for one node. Heartbeats pass, as they do to a
// node whose disk hangs.
type heldUp struct {
	*raft.InmemTransport
	mu   sync.Mutex
	to   raft.ServerID
	gate chan struct{}
	held chan struct{} // receives when a request begins to wait
}

// AppendEntriesPipeline implements raft.Transport. Like package peer, it does not support
// pipelining.
func (h *heldUp) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// AppendEntries implements raft.Transport.
func (h *heldUp) AppendEntries(id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	h.mu.Lock()
	gate, held := h.gate, h.held
	waits := gate != nil && id == h.to && args.PrevLogEntry > 0
	h.mu.Unlock()
	if waits {
		select {
		case held <- struct{}{}:
		default:
		}
		<-gate
	}
	return h.InmemTransport.AppendEntries(id, to, args, resp)
}

// Close implements raft.WithClose: requests under way end.
func (h *heldUp) Close() error {
	h.letGo()
	return h.InmemTransport.Close()
}

// hold blocks the entries for a node until letGo is called. It returns once a request is blocked.
func (h *heldUp) hold(to string) {
	gate, held := make(chan struct{}), make(chan struct{}, 1)
	h.mu.Lock()
	h.to, h.gate, h.held = raft.ServerID(to), gate, held
	h.mu.Unlock()
	<-held
}

func (h *heldUp) letGo() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.gate != nil {
		close(h.gate)
		h.gate = nil
	}
}

// TestAHandOverThatRaftNeverFinishes: the lane asks to be opened again. A hanging follower is
// given the lead twice. The second time, Raft waits for a busy replicator, and waits for ever if
// that replicator ends with the lead. Meanwhile Raft refuses every proposal, also in later terms.
func TestAHandOverThatRaftNeverFinishes(t *testing.T) {
	t.Parallel()
	t.Run("the follower still hangs", func(t *testing.T) { handOverNeverFinishes(t, false) })
	t.Run("the lead was lost and won again", func(t *testing.T) { handOverNeverFinishes(t, true) })
}

func handOverNeverFinishes(t *testing.T, wonAgain bool) {
	const limit = 2 * time.Second
	nets, lost := map[string]*heldUp{}, map[string]chan error{}
	g := newGroup(t, func(c *Config) {
		id := c.NodeID
		nets[id], lost[id] = &heldUp{}, make(chan error, 1)
		connect := c.Connect
		// Real time: Raft leaks goroutines here, which synctest does not allow.
		c.ElectionTimeout = 300 * time.Millisecond
		c.handOverLimit = limit
		c.Connect = func(e peer.Elects) (raft.Transport, error) {
			inner, err := connect(e)
			nets[id].InmemTransport = inner.(*raft.InmemTransport)
			return nets[id], err
		}
		c.Lost = func(err error) { lost[id] <- err }
	})
	nodes := []*lane{g.open("n1"), g.open("n2"), g.open("n3")}
	old := g.leader(nodes...)
	old.bases("a")
	others := slices.DeleteFunc(slices.Clone(nodes), func(n *lane) bool { return n == old })
	id, hangs := old.cfg.NodeID, others[0].cfg.NodeID

	nets[id].hold(hangs)
	old.mustAppend(seal(t, "a", 0, 10, 10))
	for tried := 0; tried < 2; {
		err := old.HandOver(t.Context(), hangs)
		if err == nil {
			t.Fatal("a node that hangs was given the lead")
		}
		if !errors.Is(err, record.ErrRefused) { // refused: the previous hand-over still runs
			tried++
		}
	}
	next := int64(10)
	if wonAgain {
		// The leader is cut off. It learns of the new leader from the node that hung.
		g.cutOff(id)
		now := g.leader(others...)
		g.heal()
		nets[id].letGo()
		now.mustAppend(seal(t, "a", 10, 10, 10))
		next += 10
		<-old.term.ctx.Done()
		for old.Status().Role != "leader" {
			// The old leader may have to catch up first. If its election is slow, another node
			// wins.
			for _, n := range others {
				_ = n.HandOver(t.Context(), id)
			}
			old.eventually("an election to end", func() bool { return old.Status().Role != "candidate" })
		}
	} else if err := old.append(seal(t, "a", 10, 10, 10)); !errors.Is(err, record.ErrRefused) {
		t.Errorf("a block ended with: %v", err)
	}
	began := time.Now()
	select {
	case err := <-lost[id]:
		if !errors.Is(err, ErrOpenAgain) {
			t.Errorf("the lane ended with: %v", err)
		}
	case <-old.terms:
		t.Fatal("Raft's hand-over ended by itself: is this a version that mends it?")
	case <-time.After(patience):
		t.Fatal("nobody noticed that Raft takes nothing any more")
	}
	if took := time.Since(began); took > limit+5*time.Second {
		t.Errorf("that took %s", took)
	}
	old.stop()
	nodes[slices.Index(nodes, old)] = g.open(id)

	now := g.leader(nodes...)
	for now.term.ctx.Err() != nil { // a term from the hand-overs above
		now = g.leader(nodes...)
	}
	if got := now.next("a"); got != next {
		t.Errorf("the log goes on at %d, want %d", got, next)
	}
	now.mustAppend(seal(t, "a", next, 10, 10))
	batch := now.cut()
	for _, n := range nodes {
		n.eventually("the batch on every node", func() bool { return n.LastSeq() == batch })
		if diff := cmp.Diff(seq(0, next+10), n.mustOffsets(batch)); diff != "" {
			t.Errorf("%s: %s", n.cfg.NodeID, diff)
		}
	}
}

package replicate

import (
	"bytes"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"forebay/replicate/peer"
)

// behindGroup is a group whose third node is not open yet, and will need a snapshot.
type behindGroup struct {
	*group
	lead *lane
	// offset is the next one to append.
	offset int64
	// lost gets the errors of Config.Lost.
	lost chan error
}

func newBehindGroup(t *testing.T) *behindGroup {
	t.Helper()
	g := &behindGroup{lost: make(chan error, 3)}
	g.group = newGroup(t, func(c *Config) {
		c.SnapshotEntries, c.MaxBatches = 20, 16
		c.Lost = func(err error) { g.lost <- err }
	})
	g.lead = g.leader(g.open("n1"), g.open("n2"))
	g.lead.bases("a")
	g.lead.addSink("files")
	g.deliverUntil(func() bool { return g.lead.Status().First > 10 })
	return g
}

// deliverUntil cuts and delivers batches, so that the logs lose their beginning.
func (g *behindGroup) deliverUntil(enough func() bool) {
	g.t.Helper()
	for !enough() {
		g.appendBlock()
		g.lead.done("files", g.lead.cut())
		time.Sleep(10 * time.Millisecond) // virtual
	}
	time.Sleep(time.Second)
}

func (g *behindGroup) appendBlock() {
	g.t.Helper()
	g.lead.mustAppend(seal(g.t, "a", g.offset, 1, 10))
	g.offset++
}

// awaitLevel waits until a node has applied a new block.
func (g *behindGroup) awaitLevel(n *lane) {
	g.t.Helper()
	g.appendBlock()
	n.eventually("the follower to catch up", func() bool { return n.next("a") == g.offset })
}

// header is what the leader puts into each request.
func (g *behindGroup) header() raft.RPCHeader {
	id := g.lead.cfg.NodeID
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: []byte(addressOf(id))}
}

// delayedSnapshot prepares the leader's snapshot for n3. The returned function delivers it.
func (g *behindGroup) delayedSnapshot() (index uint64, deliver func()) {
	g.t.Helper()
	list, err := g.lead.snapshots.List()
	if err != nil {
		g.t.Fatal(err)
	}
	meta, data, err := g.lead.snapshots.Open(list[0].ID)
	if err != nil {
		g.t.Fatal(err)
	}
	content, err := io.ReadAll(data)
	if err := errors.Join(err, data.Close()); err != nil {
		g.t.Fatal(err)
	}
	req := &raft.InstallSnapshotRequest{
		RPCHeader: g.header(), SnapshotVersion: meta.Version, Term: g.lead.term.Number(),
		LastLogIndex: meta.Index, LastLogTerm: meta.Term, Size: meta.Size,
		Configuration: raft.EncodeConfiguration(meta.Configuration), ConfigurationIndex: meta.ConfigurationIndex,
	}
	return meta.Index, func() {
		g.t.Helper()
		var resp raft.InstallSnapshotResponse
		err := g.nets[g.lead.cfg.NodeID].InstallSnapshot("n3", addressOf("n3"), req, &resp, bytes.NewReader(content))
		if err != nil || !resp.Success {
			g.t.Fatalf("the snapshot is answered with %+v, %v", resp, err)
		}
	}
}

// finishHousekeeping returns when a node has no snapshot to take and no entries to delete.
func (g *behindGroup) finishHousekeeping(n *lane) {
	g.t.Helper()
	time.Sleep(housekeepingInterval) // virtual
	synctest.Wait()
	// Raft refuses a snapshot while a change of members is not applied. The node would try again
	// only after snapshotRetry.
	if n.snapshotDue() {
		if err := n.snapshot(); err != nil {
			g.t.Fatal(err)
		}
	}
	time.Sleep(housekeepingInterval)
	synctest.Wait()
}

// unharmedBy checks that an event changes nothing on a follower, and that it keeps following.
func (g *behindGroup) unharmedBy(n *lane, event func()) {
	g.t.Helper()
	g.finishHousekeeping(n)
	before, members := n.Status(), n.Members()
	event()
	if diff := cmp.Diff(before, n.Status()); diff != "" {
		g.t.Fatalf("the follower has changed: %s", diff)
	}
	if diff := cmp.Diff(members, n.Members()); diff != "" {
		g.t.Fatalf("the follower's members have changed: %s", diff)
	}
	select {
	case err := <-g.lost:
		g.t.Fatalf("a lane ended: %v", err)
	default:
	}
	g.awaitLevel(n)
}

// TestARemovedNodeIsAddedAgainAtOnce: Raft's old replicator for the node is still in its backoff.
// It sends its snapshot after the new replicator has caught the node up.
func TestARemovedNodeIsAddedAgainAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newBehindGroup(t)
		n3 := g.open("n3")
		g.awaitLevel(n3)
		g.cutOff("n3")
		behind := n3.Status().Last
		g.deliverUntil(func() bool { return g.lead.Status().First > behind+1 })
		time.Sleep(time.Minute) // virtual: the backoff grows to 10 s

		who := peer.Identity{Node: "n3", Incarnation: [16]byte{1}}
		if err := errors.Join(g.lead.Remove(t.Context(), "n3"), g.lead.Learn(t.Context(), who)); err != nil {
			t.Fatal(err)
		}
		g.heal()
		if err := g.lead.Promote(t.Context(), who); err != nil {
			t.Fatal(err)
		}
		g.awaitLevel(n3)
		g.unharmedBy(n3, func() { time.Sleep(time.Minute) })
	})
}

// TestALateSnapshotChangesNothing: a copy of the request was delayed on a slow link.
func TestALateSnapshotChangesNothing(t *testing.T) {
	t.Run("the log begins right after it", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			g := newBehindGroup(t)
			_, deliver := g.delayedSnapshot()
			n3 := g.open("n3")
			g.awaitLevel(n3)
			g.unharmedBy(n3, deliver)
		})
	})
	t.Run("the log begins far after it", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			g := newBehindGroup(t)
			index, deliver := g.delayedSnapshot()
			n3 := g.open("n3")
			g.deliverUntil(func() bool { return n3.Status().First > index+10 })
			g.unharmedBy(n3, deliver)
		})
	})
	t.Run("the log holds its entry and a later configuration", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			g := newBehindGroup(t)
			// n3 takes no snapshots of its own, so it keeps its whole log.
			g.edit = func(c *Config) { c.Lost = func(err error) { g.lost <- err } }
			n3 := g.open("n3")
			g.awaitLevel(n3)
			first := n3.Status().First
			g.deliverUntil(func() bool { return g.lead.Status().First > first })
			_, deliver := g.delayedSnapshot()
			if err := g.lead.Learn(t.Context(), peer.Identity{Node: "n4", Incarnation: [16]byte{1}}); err != nil {
				t.Fatal(err)
			}
			g.unharmedBy(n3, deliver)
		})
	})
}

// TestEntriesBelowTheLog: after a snapshot that it did not need, a follower gets entries that it
// has already deleted. It must accept them, or the leader would send the snapshot for ever.
func TestEntriesBelowTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newBehindGroup(t)
		n3 := g.open("n3")
		g.awaitLevel(n3)
		g.cutOff("n3")
		_, net := raft.NewInmemTransport("leader")
		net.Connect(addressOf("n3"), g.nets["n3"])
		term, before := g.lead.term.Number(), n3.Status()
		// send sends the entries from 6 to last, all of entryTerm.
		send := func(leaderTerm, entryTerm, last uint64) bool {
			req := raft.AppendEntriesRequest{RPCHeader: g.header(), Term: leaderTerm, PrevLogEntry: 5, PrevLogTerm: term}
			for index := uint64(6); index <= last; index++ {
				req.Entries = append(req.Entries, &raft.Log{Index: index, Term: entryTerm, Type: raft.LogNoop})
			}
			var resp raft.AppendEntriesResponse
			if err := net.AppendEntries("n3", addressOf("n3"), &req, &resp); err != nil {
				t.Fatal(err)
			}
			return resp.Success
		}
		if !send(term, term, 8) || n3.Status().Last != before.Last {
			t.Errorf("deleted entries are refused, or change the log: %+v", n3.Status())
		}
		if send(term-1, term, 8) {
			t.Error("entries of a deposed leader are accepted")
		}
		if !send(term, term, before.Last+1) || n3.Status().Last != before.Last+1 {
			t.Errorf("a new entry after deleted ones is not stored: %+v", n3.Status())
		}
		if len(g.lost) > 0 {
			t.Fatalf("a lane ended: %v", <-g.lost)
		}

		// A leader that was recovered from another disk has other entries at these indexes.
		const recovered = 1_000_000
		if send(recovered, recovered, 8) {
			t.Error("other entries than the applied ones are accepted")
		}
		if err := <-g.lost; !errors.Is(err, ErrDiverged) {
			t.Errorf("the lane ended with %v", err)
		}
	})
}

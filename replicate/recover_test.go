package replicate

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"forebay/internal/storage/lanefile"
	"forebay/replicate/peer"
)

// recoveryJump is how far a repair raises the term and the batch numbers.
const recoveryJump = 1_000_000

func recoverConfig(dir string, store raft.LogStore, id string) RecoverConfig {
	return RecoverConfig{Dir: dir, Store: store, NodeID: id, Gateway: "forebay", Incarnation: [16]byte{1}, At: time.UnixMilli(1_700_000_000_000)}
}

// TestRecoverGoesOnFromOneDisk: HARD-CASES 13. Two of three nodes are lost for good. The third
// leads alone, and keeps all its data. It reuses no batch number that the lost nodes may have
// delivered. A new node can join.
func TestRecoverGoesOnFromOneDisk(t *testing.T) {
	synctest.Test(t, recoverGoesOnFromOneDisk)
}

func recoverGoesOnFromOneDisk(t *testing.T) {
	g := newGroup(t, nil)
	nodes := []*lane{g.open("n1"), g.open("n2"), g.open("n3")}
	lead := g.leader(nodes...)
	lead.bases("a")
	lead.addSink("files")
	lead.mustAppend(seal(t, "a", 0, 10, 10))
	first := lead.cut()
	lead.done("files", first)
	left := nodes[0]
	if left == lead {
		left = nodes[1]
	}
	id := left.cfg.NodeID
	left.eventually("the batch to be known to the one that is left", func() bool { return left.LastSeq() == first })
	// Only the other two nodes get the next batch.
	g.cutOff(id)
	lead.mustAppend(seal(t, "a", 10, 5, 10))
	lead.cut()
	for _, n := range nodes {
		n.stop()
	}

	// The surviving node also loses its term and vote.
	if err := os.Truncate(filepath.Join(g.dirs[id], lanefile.StableName), 0); err != nil {
		t.Fatal(err)
	}
	var did Recovered
	for range 2 { // Recover may be repeated after a crash
		var err error
		if did, err = Recover(recoverConfig(g.dirs[id], g.stores[id], id)); err != nil {
			t.Fatal(err)
		}
	}
	if did.SkippedTo != first+2*recoveryJump || did.Term <= 2*recoveryJump {
		t.Errorf("it goes on from %+v", did)
	}
	clear(g.nets)
	now := g.open(id)
	if g.leader(now) != now {
		t.Fatal("another one leads")
	}
	if got := now.next("a"); got != 10 {
		t.Errorf("partition a goes on at %d, want 10", got)
	}
	if diff := cmp.Diff(seq(0, 10), now.mustOffsets(first)); diff != "" {
		t.Errorf("the old batch (-want +got):\n%s", diff)
	}
	now.mustAppend(seal(t, "a", 10, 5, 10))
	batch := now.cut()
	if batch != did.SkippedTo+1 {
		t.Errorf("the next batch is %d, want %d", batch, did.SkippedTo+1)
	}
	if s, _ := now.Sink("files"); s.Cursor != batch {
		t.Errorf("the sink's cursor is %d, want %d", s.Cursor, batch)
	}

	// A node with an empty disk comes in the ordinary way.
	g.edit = func(c *Config) { c.Join, c.Incarnation = true, [16]byte{1} }
	g.dirs["n9"], g.stores["n9"] = t.TempDir(), newMemStore()
	fresh := g.open("n9")
	who := peer.Identity{Node: "n9", Incarnation: [16]byte{1}}
	if err := errors.Join(now.Learn(t.Context(), who), now.Promote(t.Context(), who)); err != nil {
		t.Fatal(err)
	}
	fresh.eventually("the new node to have it all", func() bool { return fresh.LastSeq() == batch })
}

// TestRecoverWithoutALog: Recover refuses a directory without a log, and writes no entry.
func TestRecoverWithoutALog(t *testing.T) {
	store := newMemStore()
	if did, err := Recover(recoverConfig(t.TempDir(), store, "n1")); !errors.Is(err, ErrNothingThere) || did != (Recovered{}) {
		t.Errorf("got %+v, %v", did, err)
	}
	if last, _ := store.LastIndex(); last != 0 {
		t.Errorf("the log has %d entries", last)
	}
}

// cutShort is a store that keeps only the first entry of a group. A power cut can have that
// effect.
type cutShort struct {
	*memStore
	keep int
}

func (s cutShort) StoreLogs(entries []*raft.Log) error {
	if len(entries) <= s.keep {
		return s.memStore.StoreLogs(entries)
	}
	return errors.Join(io.ErrShortWrite, s.memStore.StoreLogs(entries[:s.keep]))
}

// TestRecoverInPartDoesNotLead: a crash must not keep the configuration without the skipped
// numbers. The next start would lead, and cut batches that sinks mistake for old ones.
func TestRecoverInPartDoesNotLead(t *testing.T) {
	store := newMemStore()
	cfg := testConfig(t, t.TempDir(), store)
	l := start(t, cfg)
	l.bases("a")
	l.addSink("files")
	l.mustAppend(seal(t, "a", 0, 1, 10))
	how := recoverConfig(cfg.Dir, nil, cfg.NodeID)
	how.Has = map[string]uint64{"files": l.cut()}
	l.stop()
	_, before, err := bounds(store)
	if err != nil {
		t.Fatal(err)
	}
	for keep := 0; ; keep++ {
		how.Store = cutShort{store, keep}
		did, err := Recover(how)
		elects := false
		for e, err := range entriesOf(store)(before + 1) {
			if err != nil {
				t.Fatal(err)
			}
			elects = elects || e.Type == raft.LogConfiguration
		}
		if elects != (err == nil) {
			t.Fatalf("with %d entries kept: configured %t, %v", keep, elects, err)
		}
		if err != nil {
			continue
		}
		// After any number of interruptions the sink is where a single recovery would leave it.
		cfg.Incarnation = how.Incarnation
		l = start(t, cfg)
		if s, _ := l.Sink("files"); s.Cursor != did.SkippedTo+1 {
			t.Errorf("the sink's cursor is %d, and batches were given up to %d", s.Cursor, did.SkippedTo)
		}
		return
	}
}

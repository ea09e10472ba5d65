package replicate

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"forebay/internal/record"
	"forebay/internal/storage/lanefile"
	"forebay/replicate/peer"
	"forebay/replicate/state"
)

func TestOpenRefuses(t *testing.T) {
	entries := func(n int) *memStore {
		s := newMemStore()
		for i := range n {
			if err := s.StoreLog(&raft.Log{Index: uint64(i + 1), Term: 1, Type: raft.LogNoop}); err != nil {
				t.Fatal(err)
			}
		}
		return s
	}
	for _, tt := range []struct {
		name  string
		store *memStore
		make  func(t *testing.T, dir string)
		edit  func(*Config)
		want  string
	}{
		{name: "no node", edit: func(c *Config) { c.NodeID = "" }, want: "node ID is missing"},
		{name: "voters without transport", edit: func(c *Config) { c.Voters = make([]peer.Identity, 3) }, want: "transport"},
		{name: "no directory", edit: func(c *Config) { c.Dir += "/missing" }, want: "no such file"},
		{name: "log lost", make: func(t *testing.T, dir string) {
			putTerm(t, dir, 4)
		}, want: "records term 4: the log in this directory has been lost: if other nodes have a copy of this log, move the data directory away and start the node, "},
		{name: "log shorter than the snapshot", store: entries(3), make: func(t *testing.T, dir string) {
			putTerm(t, dir, 9)
			writeSnapshot(t, openTestSnapshots(t, dir), 9, "x", true)
		}, want: "log entries are missing: the log ends at"},
		{name: "state of a newer version", store: entries(9), make: func(t *testing.T, dir string) {
			putTerm(t, dir, 9)
			data := lanefile.NewPayload(state.New()).At(9, 9)
			data[0]++ // the format
			writeSnapshot(t, openTestSnapshots(t, dir), 9, string(data), true)
		}, want: "a format that this version of Forebay does not support"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			if tt.store == nil {
				tt.store = newMemStore()
			}
			if tt.make != nil {
				tt.make(t, dir)
			}
			cfg := testConfig(t, dir, tt.store)
			if tt.edit != nil {
				tt.edit(&cfg)
			}
			l, err := Open(cfg)
			if err == nil {
				t.Fatal("it opened", l.Close(context.Background()))
			}
			if !strings.Contains(err.Error(), tt.want) {
				t.Errorf("error is %v", err)
			}
		})
	}
}

// putTerm stores a term as Raft does.
func putTerm(t *testing.T, dir string, term uint64) {
	t.Helper()
	s, err := lanefile.OpenStable(dir, lanefile.Owner{Node: "n1", Gateway: "forebay", Lane: 0})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.SetTerm(term), s.Close()); err != nil {
		t.Fatal(err)
	}
}

// TestCrashWhileForming: the term was written, the first entry was not.
func TestCrashWhileForming(t *testing.T) {
	dir := t.TempDir()
	putTerm(t, dir, 1)
	l := start(t, testConfig(t, dir, newMemStore()))
	if _, ok := l.Identity(); !ok {
		t.Error("not formed")
	}
}

func TestDamagedSnapshotIsReplacedByReplay(t *testing.T) {
	dir, store := t.TempDir(), newMemStore()
	cfg := testConfig(t, dir, store)
	cfg.SnapshotEntries = 10
	l := start(t, cfg)
	l.bases("a")
	work(t, l, 0)
	l.eventually("a snapshot", func() bool { _, ok := l.snapshots.newest(); return ok })
	batches := l.Batches(1, 100)
	l.stop()
	newest, _ := l.snapshots.newest()
	if err := os.Truncate(newest.Path, 50); err != nil {
		t.Fatal(err)
	}
	l = start(t, cfg)
	if diff := cmp.Diff(batches, l.Batches(1, 100)); diff != "" {
		t.Error(diff)
	}
	if found, _ := filepath.Glob(filepath.Join(dir, lanefile.SnapshotDir, "*"+damagedSuffix)); len(found) != 1 {
		t.Errorf("damaged files: %v", found)
	}
}

// TestCrashWithinAnInstall: a leader's snapshot is durable, but the old log is still there. The
// log is emptied and begins after the snapshot, whatever its floor was.
func TestCrashWithinAnInstall(t *testing.T) {
	dir, store := t.TempDir(), newMemStore()
	cfg := testConfig(t, dir, store)
	l := start(t, cfg)
	l.bases("a")
	work(t, l, 0)
	at, _ := store.LastIndex()
	term := l.term.Number() + 1 // the term of the leader that sends the snapshot
	l.stop()
	data := lanefile.NewPayload(l.machine.st).At(at+10, term)
	putTerm(t, dir, term) // as Raft does before it takes a snapshot of that term
	writeSnapshot(t, openTestSnapshots(t, dir), at+10, string(data), false)

	l = start(t, cfg)
	if first, _ := store.FirstIndex(); first != at+11 {
		t.Errorf("the log begins at %d, want %d", first, at+11)
	}
	if _, err := l.offsets(1); !errors.Is(err, record.ErrReleased) {
		t.Errorf("a batch that was not installed gave %v", err)
	}
	next := l.next("a")
	l.mustAppend(seal(t, "a", next, 3, 10))
	l.stop()
	l = start(t, cfg)
	if got := l.next("a"); got != next+3 {
		t.Errorf("next is %d after a restart, want %d", got, next+3)
	}
}

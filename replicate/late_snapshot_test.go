package replicate

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"testing"

	"github.com/hashicorp/raft"

	"forebay/internal/storage/lanefile"
)

// TestOlderSnapshotIsInstalled: Restore gets a snapshot that is older than the state. If the log
// holds the snapshot's entry, the log stays. If it holds another entry there, the log is deleted
// and the lane must be opened again.
func TestOlderSnapshotIsInstalled(t *testing.T) {
	for name, otherTerm := range map[string]bool{"the log holds its entry": false, "the log holds another entry": true} {
		t.Run(name, func(t *testing.T) { testOlderSnapshot(t, otherTerm) })
	}
}

func testOlderSnapshot(t *testing.T, otherTerm bool) {
	var lost error
	cfg := testConfig(t, t.TempDir(), newMemStore())
	cfg.Lost = func(err error) { lost = err }
	l := start(t, cfg)
	l.bases("a")
	l.mustAppend(seal(t, "a", 0, 1, 10))
	if err := l.snapshot(); err != nil {
		t.Fatal(err)
	}
	older, _ := l.snapshots.newest()
	content := contentOf(t, l, older.Meta.ID)
	l.mustAppend(seal(t, "a", 1, 1, 10))
	if err := l.snapshot(); err != nil {
		t.Fatal(err)
	}
	newer, _ := l.snapshots.newest()
	// Another local snapshot is being written when the leader's snapshot arrives.
	late, err := l.machine.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	lateSink, err := l.snapshots.Create(raft.SnapshotVersionMax, l.AppliedIndex(), older.Meta.Term, older.Meta.Configuration, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	l.stop()

	if otherTerm {
		older.Meta.Term++
		setTerm(t, cfg, older.Meta.Term)
		binary.LittleEndian.PutUint64(content[9:], older.Meta.Term)
	}
	sink, err := l.snapshots.Create(raft.SnapshotVersionMax, older.Meta.Index, older.Meta.Term, older.Meta.Configuration, older.Meta.ConfigurationIndex, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := sink.Write(content); err != nil {
		t.Fatal(err)
	}
	if err := sink.Close(); err != nil {
		t.Fatal(err)
	}
	if err := (installer{l.machine, l.store}).Restore(io.NopCloser(bytes.NewReader(content))); err != nil {
		t.Fatal(err)
	}
	if next := l.next("a"); next != 1 {
		t.Errorf("the state goes on at %d, want 1", next)
	}
	if errors.Is(lost, ErrOpenAgain) != otherTerm || l.machine.logReplaced.Load() != otherTerm {
		t.Errorf("the lane is told to end with %v", lost)
	}
	_, last, err := bounds(cfg.Store)
	kept, _ := l.snapshots.newest()
	if err != nil || (otherTerm && (last != 0 || kept.Meta.Index != older.Meta.Index)) || (!otherTerm && (last < newer.Meta.Index || kept.Meta.Index != newer.Meta.Index)) {
		t.Errorf("the log ends at %d (%v), the newest snapshot is %d", last, err, kept.Meta.Index)
	}
	if err := late.Persist(lateSink); err != nil {
		t.Fatal(err)
	}
	if err := lateSink.Close(); errors.Is(err, errSuperseded) != otherTerm {
		t.Errorf("a snapshot of the state before ended with %v", err)
	}
	if next := start(t, cfg).next("a"); (otherTerm && next != 1) || (!otherTerm && next != 2) {
		t.Errorf("after a start the state goes on at %d", next)
	}
}

// setTerm writes a term to the stable.db of a stopped lane.
func setTerm(t *testing.T, cfg Config, term uint64) {
	t.Helper()
	stable, err := lanefile.OpenStable(cfg.Dir, lanefile.Owner{Node: cfg.NodeID, Gateway: cfg.Gateway, Lane: cfg.Lane})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(stable.SetTerm(term), stable.Close()); err != nil {
		t.Fatal(err)
	}
}

func contentOf(t *testing.T, l *lane, id string) []byte {
	t.Helper()
	_, data, err := l.snapshots.Open(id)
	if err != nil {
		t.Fatal(err)
	}
	defer data.Close()
	content, err := io.ReadAll(data)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

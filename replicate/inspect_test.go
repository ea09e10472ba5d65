package replicate

import (
	"errors"
	"iter"
	"math"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"
)

// entriesOf walks over a store that nobody uses any more.
func entriesOf(store *memStore) Entries {
	return func(from uint64) iter.Seq2[*raft.Log, error] {
		return func(yield func(*raft.Log, error) bool) {
			_, last, err := bounds(store)
			for i := from; err == nil && i <= last; i++ {
				var l raft.Log
				if err = store.GetLog(i, &l); err == nil && !yield(&l, nil) {
					return
				}
			}
			if err != nil {
				yield(nil, err)
			}
		}
	}
}

// TestRebuild: the state that is rebuilt from a directory equals the lane's own. This holds with
// and without a snapshot, and at any entry.
func TestRebuild(t *testing.T) {
	dir, store := t.TempDir(), newMemStore()
	l := start(t, testConfig(t, dir, store))
	l.bases("a")
	if err := l.term.AddSink(t.Context(), "files", "d", false); err != nil {
		t.Fatal(err)
	}
	work(t, l, 0)
	middle, at := marshal(l), l.AppliedIndex()
	if err := l.snapshot(); err != nil {
		t.Fatal(err)
	}
	l.mustAppend(seal(t, "a", 101, 1, 10))
	l.cut()
	want := marshal(l)
	if err := stableFile(t, dir, store).Check(); !errors.Is(err, ErrInUse) {
		t.Errorf("Check beside a lane that runs: %v", err)
	}
	l.stop()

	files, err := SnapshotFiles(dir)
	if err != nil || len(files) != 1 || files[0].Err != nil || !files[0].TakenHere || files[0].Index < at {
		t.Fatalf("%+v, %v", files, err)
	}
	var noted StableFile
	noted.NoteSnapshot(&files[0])
	if len(noted.Voters()) != 1 {
		t.Errorf("the snapshot's voters are %v", noted.Voters())
	}
	same := func(what string, want []byte, last uint64) {
		t.Helper()
		st, err := Rebuild(dir, 1, last, entriesOf(store))
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		if diff := cmp.Diff(want, st.Marshal(nil)); diff != "" {
			t.Errorf("%s: another state", what)
		}
	}
	same("to the end, from a snapshot", want, math.MaxUint64)
	same("up to an entry before the snapshot", middle, at)
	if err := stableFile(t, dir, store).Check(); err != nil {
		t.Error(err)
	}

	b, err := os.ReadFile(filepath.Join(dir, files[0].Name))
	if err != nil {
		t.Fatal(err)
	}
	b[len(b)/2] ^= 1
	if err := os.WriteFile(filepath.Join(dir, files[0].Name), b, 0o600); err != nil {
		t.Fatal(err)
	}
	same("past a damaged snapshot", want, math.MaxUint64)
	if _, err := Rebuild(dir, 5, math.MaxUint64, entriesOf(store)); !errors.Is(err, ErrNoBase) {
		t.Errorf("from the middle of a log without a snapshot: %v", err)
	}
	if files, err := SnapshotFiles(dir); err != nil || len(files) != 1 || files[0].Err == nil {
		t.Errorf("a damaged snapshot: %+v, %v", files, err)
	}
}

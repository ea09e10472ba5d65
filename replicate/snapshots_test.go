package replicate

import (
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"forebay/internal/storage/lanefile"
)

var quiet = slog.New(slog.DiscardHandler)

func openTestSnapshots(t *testing.T, dir string) *snapshotStore {
	t.Helper()
	s, err := openSnapshots(dir, quiet)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// writeSnapshot writes a snapshot. It counts as taken on this node if here is set, and as
// installed by a leader otherwise.
func writeSnapshot(t *testing.T, s *snapshotStore, index uint64, data string, here bool) {
	t.Helper()
	conf := raft.Configuration{Servers: []raft.Server{{ID: "n1", Address: "a"}}}
	sink, err := s.Create(raft.SnapshotVersionMax, index, 3, conf, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	if here {
		if err := sink.(*snapshotSink).begin(true); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := io.WriteString(sink, data); err != nil {
		t.Fatal(err)
	}
	if err := sink.Close(); err != nil {
		t.Fatal(err)
	}
}

func listed(t *testing.T, s *snapshotStore) []uint64 {
	t.Helper()
	metas, err := s.List()
	if err != nil {
		t.Fatal(err)
	}
	var indexes []uint64
	for _, m := range metas {
		indexes = append(indexes, m.Index)
	}
	return indexes
}

func TestSnapshotRoundTrip(t *testing.T) {
	dir := t.TempDir()
	writeSnapshot(t, openTestSnapshots(t, dir), 42, "the state", true)
	s := openTestSnapshots(t, dir)
	newest, ok := s.newest()
	if !ok || !newest.TakenHere {
		t.Fatalf("newest is %+v, %v", newest, ok)
	}
	meta, r, err := s.Open(newest.Meta.ID)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	data, err := io.ReadAll(r)
	if err != nil || string(data) != "the state" {
		t.Fatalf("data is %q, %v", data, err)
	}
	want := &raft.SnapshotMeta{
		Version: raft.SnapshotVersionMax, ID: "00000000000000000003-00000000000000000042", Index: 42, Term: 3,
		Configuration:      raft.Configuration{Servers: []raft.Server{{ID: "n1", Address: "a"}}},
		ConfigurationIndex: 1, Size: 9,
	}
	if diff := cmp.Diff(want, meta); diff != "" {
		t.Error(diff)
	}
}

// TestSnapshotThatIsNotOpened: the system refuses to open a snapshot. The caller fails and the
// file stays, because it may be whole.
func TestSnapshotThatIsNotOpened(t *testing.T) {
	dir := t.TempDir()
	writeSnapshot(t, openTestSnapshots(t, dir), 20, "the state", true)
	path := filepath.Join(dir, lanefile.SnapshotDir, lanefile.SnapshotID(3, 42)+lanefile.SnapshotSuffix)
	if err := os.Symlink(path, path); err != nil { // even root cannot open a symlink loop
		t.Fatal(err)
	}
	_, first := NewestSnapshot(dir)
	_, second := openSnapshots(dir, quiet)
	_, third := SnapshotFiles(dir)
	for _, err := range []error{first, second, third} {
		var bad *SnapshotError
		if !errors.Is(err, syscall.ELOOP) || errors.As(err, &bad) {
			t.Errorf("got %v", err)
		}
	}
	if _, err := os.Lstat(path); err != nil {
		t.Error(err)
	}
}

func TestNewerSnapshotIsNotTouched(t *testing.T) {
	dir := t.TempDir()
	s := openTestSnapshots(t, dir)
	writeSnapshot(t, s, 42, "the state", true)
	newest, _ := s.newest()
	content, err := os.ReadFile(newest.Path)
	if err != nil {
		t.Fatal(err)
	}
	content[len("FBSNAP")]++ // the format
	if err := os.WriteFile(newest.Path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	_, err = openSnapshots(dir, quiet)
	if err == nil || !strings.Contains(err.Error(), "newer version") {
		t.Errorf("error is %v", err)
	}
	if now, err := os.ReadFile(newest.Path); err != nil || !cmp.Equal(now, content) {
		t.Errorf("the file was changed: %v", err)
	}
}

func TestStaleTemporarySnapshotsAreRemoved(t *testing.T) {
	dir := t.TempDir()
	s := openTestSnapshots(t, dir)
	sink, err := s.Create(raft.SnapshotVersionMax, 7, 1, raft.Configuration{}, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := sink.Write([]byte("half")); err != nil {
		t.Fatal(err)
	}
	// The crash: the sink is neither closed nor cancelled.
	s = openTestSnapshots(t, dir)
	if got := listed(t, s); got != nil {
		t.Errorf("snapshots %v", got)
	}
	entries, err := os.ReadDir(filepath.Join(dir, lanefile.SnapshotDir))
	if err != nil || len(entries) != 0 {
		t.Errorf("left behind: %v, %v", entries, err)
	}
	sink.(*snapshotSink).file.Close()
}

// TestSnapshotThatIsSentLiesBelowTheFloor: HARD-CASES 10.
func TestSnapshotThatIsSentLiesBelowTheFloor(t *testing.T) {
	s := openTestSnapshots(t, t.TempDir())
	for _, index := range []uint64{10, 20, 30, 40} {
		writeSnapshot(t, s, index, "x", true)
	}
	if diff := cmp.Diff([]uint64{40, 30, 20, 10}, listed(t, s)); diff != "" {
		t.Errorf("before the start: %s", diff)
	}
	s.serve()
	for _, tt := range []struct {
		floor, keep uint64
		want        []uint64
	}{
		{5, 0, nil},
		{10, 0, nil}, // a follower given snapshot 10 would never get entry 10
		{11, 10, []uint64{10}},
		{30, 20, []uint64{20, 10}},
		{99, 40, []uint64{40, 30, 20, 10}},
	} {
		if keep := s.setFloor(tt.floor); keep != tt.keep {
			t.Errorf("floor %d: the log keeps %d, want %d", tt.floor, keep, tt.keep)
		}
		if diff := cmp.Diff(tt.want, listed(t, s)); diff != "" {
			t.Errorf("floor %d: %s", tt.floor, diff)
		}
	}
}

// TestSnapshotThatIsSentAfterAStart: the restored state still needs everything, but the log was
// already cut back. Two of three nodes are left, and the other one is far behind. Without a
// snapshot for it, the lane would stand still for ever.
func TestSnapshotThatIsSentAfterAStart(t *testing.T) {
	for _, tt := range []struct {
		name    string
		first   uint64
		damaged bool
		want    []uint64
	}{
		{"the log goes back to its beginning", 1, false, nil},
		{"it was cut back to a snapshot", 20, false, []uint64{20}},
		{"or to a segment before it", 17, false, []uint64{20}},
		{"it was begun after an installed one", 21, false, []uint64{20}},
		{"one was damaged", 20, true, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := openTestSnapshots(t, t.TempDir())
			for _, index := range []uint64{10, 20, 30, 40} {
				writeSnapshot(t, s, index, "x", true)
			}
			s.sawDamage = tt.damaged
			s.setBase(tt.first)
			if keep := s.setFloor(5); tt.first <= 20 && keep > 10 {
				t.Errorf("the log lets go what lies below %d", keep)
			}
			s.serve()
			if diff := cmp.Diff(tt.want, listed(t, s)); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestSnapshotsAgainstTheLog(t *testing.T) {
	const ok = ""
	for _, tt := range []struct {
		name        string
		snapshots   []uint64
		installed   bool
		damaged     uint64 // index of one to damage
		first, last uint64
		empty       uint64
		err         string
	}{
		{name: "nothing"},
		{name: "log only", first: 1, last: 9},
		{name: "log without its beginning", first: 5, last: 9, err: "no snapshot"},
		{name: "log from the snapshot on", snapshots: []uint64{4}, first: 5, last: 9},
		{name: "log with the snapshot's entry", snapshots: []uint64{4}, first: 4, last: 9},
		{name: "hole after the snapshot", snapshots: []uint64{4}, first: 6, last: 9, err: "entries are missing between"},
		{name: "log ends before the snapshot", snapshots: []uint64{20}, first: 1, last: 9, err: "log entries are missing: the log ends at"},
		{name: "log is gone", snapshots: []uint64{20}, err: "log entries are missing: the log ends at"},
		{name: "crash within an install", snapshots: []uint64{20}, installed: true, first: 1, last: 9, empty: 20},
		{name: "install into an empty log", snapshots: []uint64{20}, installed: true, empty: 20},
		{name: "newest damaged, older will do", snapshots: []uint64{4, 8}, damaged: 8, first: 4, last: 9},
		{name: "newest damaged, log from the beginning", snapshots: []uint64{8}, damaged: 8, first: 1, last: 9},
		{name: "newest damaged, nothing replaces it", snapshots: []uint64{4, 8}, damaged: 8, first: 7, last: 9, err: "checksum mismatch"},
		{name: "only one, damaged", snapshots: []uint64{8}, damaged: 8, first: 7, last: 9, err: "cannot replace the snapshot"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			s := openTestSnapshots(t, dir)
			for _, index := range tt.snapshots {
				writeSnapshot(t, s, index, "x", !tt.installed)
				if index == tt.damaged {
					newest, _ := s.newest()
					content, _ := os.ReadFile(newest.Path)
					content[len(content)-1] ^= 1
					if err := os.WriteFile(newest.Path, content, 0o600); err != nil {
						t.Fatal(err)
					}
				}
			}
			point, err := NewestSnapshot(dir)
			s = openTestSnapshots(t, dir)
			newest, _ := s.newest()
			want := Newest{Index: newest.Meta.Index, Term: newest.Meta.Term, TakenHere: newest.TakenHere}
			if err != nil || point != want {
				t.Errorf("newest is %+v, %v, want %+v", point, err, want)
			}
			after, err := s.check(tt.first, tt.last)
			if after.Index != tt.empty {
				t.Errorf("log emptied after %d, want %d", after.Index, tt.empty)
			}
			if (err == nil) != (tt.err == ok) || (err != nil && (!strings.Contains(err.Error(), tt.err) || !strings.HasSuffix(err.Error(), ": "+lanefile.RestoreAdvice))) {
				t.Errorf("error is %v, want %q and the way back", err, tt.err)
			}
		})
	}
}

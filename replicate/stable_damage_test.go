package replicate

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"forebay/internal/base/advice"
	"forebay/internal/storage/lanefile"
)

// stableFile returns a StableFile that has seen the lane's entries and snapshots. It does not run
// the lane.
func stableFile(t *testing.T, dir string, store *memStore) *StableFile {
	t.Helper()
	f := &StableFile{Dir: dir, Node: "n1", Gateway: "forebay"}
	first, _, err := bounds(store)
	if err != nil {
		t.Fatal(err)
	}
	for e, err := range entriesOf(store)(max(first, 1)) {
		if err != nil {
			t.Fatal(err)
		}
		f.Note(e)
	}
	files, err := SnapshotFiles(dir)
	if err != nil {
		t.Fatal(err)
	}
	for i := range files {
		f.NoteSnapshot(&files[i])
	}
	return f
}

// TestDamagedTermAndVote: stable.db is missing, empty, truncated, older than the log, or noise.
// The lane does not open, and nothing is changed. Otherwise Raft would start at term 0 and vote
// again, or bbolt would panic. StableFile reports the same, and the lane goes on with a renewed
// file.
func TestDamagedTermAndVote(t *testing.T) {
	store := newMemStore()
	cfg := testConfig(t, t.TempDir(), store)
	path := filepath.Join(cfg.Dir, lanefile.StableName)
	start(t, cfg).stop()
	older, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	l := start(t, cfg)
	l.bases("a")
	l.mustAppend(seal(t, "a", 0, 1, 10))
	l.stop()
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	cases := map[string][]byte{
		"gone": nil, "empty": {}, "cut in its first page": whole[:100], "cut behind its first pages": whole[:3*4096],
		"from before the last term": older,
		"without its heads":         append(make([]byte, 2*4096), whole[2*4096:]...),
		"zeros behind its heads":    append(append([]byte(nil), whole[:2*4096]...), make([]byte, len(whole)-2*4096)...),
		"noise behind its first pages": append(append([]byte(nil), whole[:2*4096]...),
			[]byte(strings.Repeat("noise", (len(whole)-2*4096)/5))...),
	}
	for name, b := range cases {
		t.Run(name, func(t *testing.T) {
			err := os.Remove(path)
			if b != nil {
				err = os.WriteFile(path, b, 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() {
				if err := os.WriteFile(path, whole, 0o600); err != nil {
					t.Fatal(err)
				}
			})
			l, err := Open(cfg)
			if err == nil {
				t.Fatal("opened", l.Close(t.Context()))
			}
			var bad *StableError
			if !errors.As(err, &bad) || bad.Path != path || !strings.Contains(err.Error(), "`forebay wal verify`") {
				t.Fatalf("got %v", err)
			}
			if summary := advice.Summary(err); !strings.HasPrefix(err.Error(), summary+"; nothing was changed") {
				t.Errorf("the summary of %q is %q", err, summary)
			}
			f := stableFile(t, cfg.Dir, store)
			if looked := f.Check(); !errors.As(looked, &bad) || !strings.HasSuffix(err.Error(), looked.Error()) {
				t.Errorf("a start says %v, who only looks %v", err, looked)
			}
			after, err := os.ReadFile(path)
			if string(after) != string(b) || (b == nil && !errors.Is(err, os.ErrNotExist)) {
				t.Errorf("the file was changed: %d bytes, then %d, %v", len(b), len(after), err)
			}
		})
	}
	start(t, cfg)
}

package file

import (
	"bytes"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sinktest"
)

// deliveredBelow returns the identity of a log that has delivered all batches below next.
func deliveredBelow(term, next uint64) sinks.Identity {
	id := sinktest.Identity(term, next)
	id.Claimed, id.Held = next > 1, next
	return id
}

// advanced delivers a batch, and then calls Advanced to move the cursor past it.
func advanced(t *testing.T, s *Sink, term, seq uint64) {
	t.Helper()
	deliver(t, s, term, seq, sinktest.Records(int64(seq)*100, 3))
	must(t, s.Advanced(t.Context(), record.BatchID{Seq: seq + 1}, record.BatchID{Seq: 1}))
}

// remove takes files away, as `rm` with a pattern does.
func remove(t *testing.T, dir string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		names, err := filepath.Glob(filepath.Join(dir, pattern))
		must(t, err)
		for _, name := range names {
			must(t, os.Remove(name))
		}
	}
}

// HARD-CASES 45: the sink restores its own files at once, whichever were removed. The next start
// succeeds.
func TestEmptiedWhileOpen(t *testing.T) {
	for _, gone := range []string{"*", ".*", ".forebay.json", "cursor-0", ".lane-0", "batch-*"} {
		for _, how := range []string{"idle", "delivering", "closing"} {
			t.Run(gone+" "+how, func(t *testing.T) {
				dir := filepath.Join(t.TempDir(), "out")
				var log bytes.Buffer
				s := newSink(t, Config{Dir: dir, Logger: slog.New(slog.NewTextHandler(&log, nil))})
				must(t, s.Open(t.Context(), deliveredBelow(3, 1)))
				advanced(t, s, 3, 1)
				patterns := []string{gone}
				if gone == "*" {
					patterns = append(patterns, ".*") // all of it
				}
				remove(t, dir, patterns...)
				switch how {
				case "idle":
					must(t, s.Watch(t.Context()))
				case "delivering":
					advanced(t, s, 3, 2)
				}
				next := s.next
				closeSink(t, s)
				if want := gone != "batch-*"; strings.Contains(log.String(), "was emptied") != want {
					t.Errorf("said that it was emptied: %v, want %v", !want, want)
				}
				closeSink(t, opened(t, Config{Dir: dir}, deliveredBelow(4, next)))
				if err := newSink(t, Config{Dir: dir}).Open(t.Context(), deliveredBelow(3, next)); !errors.Is(err, sinks.ErrFenced) {
					t.Errorf("a lower term: %v, want %v", err, sinks.ErrFenced)
				}
			})
		}
	}
}

// The directory is emptied, and a new leader recreates the lane's lock file first. The old leader
// must be fenced when it tries to restore that file.
func TestEmptiedUnderADeposedLeader(t *testing.T) {
	dir := t.TempDir()
	cfg := Config{Dir: dir, Shared: true}
	older := opened(t, cfg, deliveredBelow(1, 1))
	remove(t, dir, "*", ".*")
	newer := opened(t, cfg, deliveredBelow(2, 1))
	if err := older.Watch(t.Context()); !errors.Is(err, sinks.ErrFenced) {
		t.Errorf("the deposed leader: %v, want %v", err, sinks.ErrFenced)
	}
	advanced(t, newer, 2, 1)
}

// A backup is copied over an open directory. The directory keeps its inode.
func TestPutBackInPlace(t *testing.T) {
	dir, night := t.TempDir(), filepath.Join(t.TempDir(), "night")
	s := opened(t, Config{Dir: dir}, deliveredBelow(1, 1))
	advanced(t, s, 1, 1)
	must(t, os.CopyFS(night, os.DirFS(dir)))
	advanced(t, s, 1, 2)
	advanced(t, s, 1, 3)
	remove(t, dir, "*", ".*")
	must(t, os.CopyFS(dir, os.DirFS(night)))
	var again interface{ Reopens() bool }
	if err := s.Deliver(t.Context(), sinktest.NewBatch(1, 4, sinktest.Records(400, 3)), sinktest.Accept); !errors.As(err, &again) {
		t.Errorf("got %v, want the directory to be opened again", err)
	}
	closeSink(t, s)
	var lacks *sinks.LacksError
	if err := s.Open(t.Context(), deliveredBelow(1, 4)); !errors.As(err, &lacks) || lacks.From.Seq != 2 || lacks.To.Seq != 3 {
		t.Errorf("got %v, want batches 2 and 3 to be missing", err)
	}
}

// A backup is restored without hidden files, as by `cp night/* out/`. The visible files count.
func TestPutBackWithoutHiddenFiles(t *testing.T) {
	dir, night := t.TempDir(), filepath.Join(t.TempDir(), "night")
	s := opened(t, Config{Dir: dir}, deliveredBelow(1, 1))
	advanced(t, s, 1, 1)
	must(t, os.CopyFS(night, os.DirFS(dir)))
	advanced(t, s, 1, 2)
	advanced(t, s, 1, 3)
	closeSink(t, s)
	remove(t, dir, "batch-*", "cursor-*")
	remove(t, night, ".*")
	must(t, os.CopyFS(dir, os.DirFS(night)))
	s = newSink(t, Config{Dir: dir})
	var lacks *sinks.LacksError
	if err := s.Open(t.Context(), deliveredBelow(2, 4)); !errors.As(err, &lacks) || lacks.From.Seq != 2 || lacks.To.Seq != 3 {
		t.Errorf("got %v, want batches 2 and 3 to be missing", err)
	}
	s = opened(t, Config{Dir: dir}, deliveredBelow(3, 2))
	advanced(t, s, 3, 2)
	advanced(t, s, 3, 3)
	if found, _ := filepath.Glob(filepath.Join(dir, "batch-*")); len(found) != 3 {
		t.Errorf("the directory has %q", found)
	}
}

// A consumer's `rm *` also removes the cursor while no gateway runs. The next Open uses the lane's
// mark instead.
func TestCursorTakenAlong(t *testing.T) {
	dir := t.TempDir()
	s := opened(t, Config{Dir: dir}, deliveredBelow(1, 1))
	advanced(t, s, 1, 1)
	advanced(t, s, 1, 2)
	closeSink(t, s)
	remove(t, dir, "batch-*", "cursor-0")
	closeSink(t, opened(t, Config{Dir: dir}, deliveredBelow(2, 3)))
	if got, err := os.ReadFile(filepath.Join(dir, "cursor-0")); err != nil || string(got) != "0-00000000000000000003\n" {
		t.Errorf("the cursor is %q, %v", got, err)
	}
}

// A consumer takes a file before the cursor has passed it, and the process is killed. The consumer
// gets nothing twice, whether or not the log has the done entry.
func TestTakenBeforeTheCursor(t *testing.T) {
	for _, next := range []uint64{2, 3} {
		dir := t.TempDir()
		s := opened(t, Config{Dir: dir}, deliveredBelow(1, 1))
		advanced(t, s, 1, 1)
		deliver(t, s, 1, 2, sinktest.Records(200, 3))
		remove(t, dir, "batch-*")
		again := opened(t, Config{Dir: dir}, deliveredBelow(2, next))
		for seq := next; seq <= 3; seq++ {
			advanced(t, again, 2, seq)
		}
		if found, _ := filepath.Glob(filepath.Join(dir, "batch-*")); len(found) != 1 {
			t.Errorf("with the log at batch %d the directory has %q", next, found)
		}
	}
}

// HARD-CASES 42: without a cursor and a mark, the sink asks the operator and repeats no batch.
func TestNothingSaysWhatIsThere(t *testing.T) {
	dir := t.TempDir()
	s := opened(t, Config{Dir: dir}, deliveredBelow(1, 1))
	advanced(t, s, 1, 1)
	closeSink(t, s)
	remove(t, dir, "batch-*", "cursor-0", ".lane-0")
	var lacks *sinks.LacksError
	if err := newSink(t, Config{Dir: dir}).Open(t.Context(), deliveredBelow(2, 2)); !errors.As(err, &lacks) || lacks.From.Seq != 0 {
		t.Errorf("got %v, want that nobody can tell", err)
	}
	id := deliveredBelow(2, 2)
	id.Accepted = true
	closeSink(t, opened(t, Config{Dir: dir}, id))
	closeSink(t, opened(t, Config{Dir: dir}, deliveredBelow(3, 2)))
}

// A directory written by version 0.2 has no marks. The sink opens it, and compares it with the log
// from then on. Version 0.2 can still read it.
func TestADirectoryOf02(t *testing.T) {
	dir := t.TempDir()
	for name, content := range map[string]string{
		".forebay.json":                      `{"format":1,"gateway":"gw","logId":"log-a","sink":"pages","node":"n1"}` + "\n",
		".lane-0":                            "00000000000000000007\n",
		"cursor-0":                           "0-00000000000000000005\n",
		"batch-0-00000000000000000005.jsonl": "{}\n",
	} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	id := deliveredBelow(8, 9) // 6 to 8 were empty, and 0.2 does not mark those
	id.Held = 0
	s := opened(t, Config{Dir: dir}, id)
	deliver(t, s, 8, 9, nil)
	closeSink(t, s)
	closeSink(t, opened(t, Config{Dir: dir}, deliveredBelow(9, 10)))
	// This is how 0.2 reads the lock.
	f, err := os.Open(filepath.Join(dir, ".lane-0"))
	must(t, err)
	defer f.Close()
	b := make([]byte, 64)
	n, _ := f.ReadAt(b, 0)
	if text := strings.TrimRight(strings.TrimRight(string(b[:n]), "\x00"), "\n"); text != "00000000000000000009" {
		t.Errorf("0.2 reads %q", text)
	}
}

// If the disk is not mounted, the sink creates nothing, not even the directory.
func TestNothingIsMadeWhereNothingIsMounted(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "disk", "out")
	err := newSink(t, Config{Dir: dir}).Open(t.Context(), deliveredBelow(2, 5))
	if !errors.Is(err, sinks.ErrAbsent) || !strings.Contains(err.Error(), "forebay sinks resume pages --accept-missing") {
		t.Errorf("got %v, want %v and the way out", err, sinks.ErrAbsent)
	}
	if _, err := os.Stat(filepath.Dir(dir)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the directory above was made: %v", err)
	}
}

func FuzzMark(f *testing.F) {
	f.Add(mark{next: 1, delivered: 2}.encode())
	f.Add([]byte("00000000000000000001 00000000000000000002 00000000\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if m := parseMark(b); m != (mark{}) && !bytes.Equal(m.encode(), b) {
			t.Errorf("%q is read as %+v", b, m)
		}
	})
}

package file

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sinktest"
)

// The test follows the advice of each error, and expects the sink to go on.
func TestErrorsGiveAdviceThatWorks(t *testing.T) {
	used := func(t *testing.T, dir string) {
		t.Helper()
		s := opened(t, Config{Dir: dir}, deliveredBelow(1, 1))
		advanced(t, s, 1, 1)
		advanced(t, s, 1, 2)
		closeSink(t, s)
	}
	write := func(name, content string) func(*testing.T, string) {
		return func(t *testing.T, dir string) {
			t.Helper()
			must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
		}
	}
	for _, c := range []struct {
		name   string
		before []func(t *testing.T, dir string)
		id     sinks.Identity
		way    string
		take   func(t *testing.T, dir string, id *sinks.Identity)
	}{
		{
			"the identity is not readable",
			[]func(*testing.T, string){used, write(identityName, "{")},
			deliveredBelow(2, 3),
			"remove it and run `forebay sinks resume pages`, which prints the next step",
			func(t *testing.T, dir string, id *sinks.Identity) {
				remove(t, dir, identityName)
				err := newSink(t, Config{Dir: dir}).Open(t.Context(), *id)
				if err == nil || !strings.Contains(err.Error(), "`forebay sinks resume pages --accept-missing`") {
					t.Fatalf("got %v, want the command that goes on", err)
				}
				id.Accepted = true
			},
		},
		{
			"the cursor is not readable",
			[]func(*testing.T, string){used, write("cursor-0", "what")},
			deliveredBelow(2, 3),
			"remove the file, and the sink will recreate it from the log",
			func(t *testing.T, dir string, _ *sinks.Identity) { remove(t, dir, "cursor-0") },
		},
		{
			"the lock is not readable",
			[]func(*testing.T, string){used, write(".lane-0", strings.Repeat("what", 30))},
			deliveredBelow(2, 3),
			"stop all nodes and remove the lock file",
			func(t *testing.T, dir string, _ *sinks.Identity) { remove(t, dir, ".lane-0") },
		},
		{
			"batches of nobody",
			[]func(*testing.T, string){write("batch-0-00000000000000000007.csv", "x")},
			deliveredBelow(2, 1),
			"move the files out of the directory",
			func(t *testing.T, dir string, _ *sinks.Identity) { remove(t, dir, "batch-*") },
		},
		{
			"another gateway's",
			[]func(*testing.T, string){used},
			func() sinks.Identity {
				id := deliveredBelow(2, 1)
				id.Gateway = "another"
				return id
			}(),
			"move all files out of it, including those whose names start with a dot",
			func(t *testing.T, dir string, _ *sinks.Identity) { remove(t, dir, "*", ".*") },
		},
		{
			"added again after rm *",
			[]func(*testing.T, string){used, func(t *testing.T, dir string) { remove(t, dir, "batch-*", "cursor-0") }},
			deliveredBelow(2, 1),
			"move all files out of the directory, including those whose names start with a dot",
			func(t *testing.T, dir string, _ *sinks.Identity) { remove(t, dir, ".*") },
		},
		{
			"another node's",
			[]func(*testing.T, string){used},
			func() sinks.Identity {
				id := deliveredBelow(2, 3)
				id.Node = "n2"
				return id
			}(),
			"set shared = true if all nodes access the same directory", nil,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			for _, f := range c.before {
				f(t, dir)
			}
			err := newSink(t, Config{Dir: dir}).Open(t.Context(), c.id)
			if err == nil || !strings.Contains(err.Error(), c.way) {
				t.Fatalf("got %v, want the way out %q", err, c.way)
			}
			cfg := Config{Dir: dir, Shared: c.take == nil}
			if c.take != nil {
				c.take(t, dir, &c.id)
			}
			s := opened(t, cfg, c.id)
			next := c.id.Next.Seq
			b := sinktest.NewBatch(2, next, sinktest.Records(900, 2))
			b.Gateway = c.id.Gateway
			must(t, s.Deliver(t.Context(), b, sinktest.Accept))
			must(t, s.Advanced(t.Context(), record.BatchID{Seq: next + 1}, record.BatchID{Seq: 1}))
			if found, _ := filepath.Glob(filepath.Join(dir, finalName(b.ID, ".*"))); len(found) != 1 {
				t.Errorf("batch %v is %q", b.ID, found)
			}
		})
	}
}

// newestCut returns id with newest as the last batch that the log has cut.
func newestCut(id sinks.Identity, newest uint64) sinks.Identity {
	id.Newest.Seq = newest
	return id
}

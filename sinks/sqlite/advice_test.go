package sqlite

import (
	"os"
	"strings"
	"testing"

	"forebay/sinks"
)

// The test follows the advice of each error, and expects the sink to go on. The table keeps its
// rows.
func TestErrorsGiveAdviceThatWorks(t *testing.T) {
	for _, c := range []struct {
		name   string
		before func(t *testing.T, path string)
		id     func(*sinks.Identity)
		way    string
		take   func(t *testing.T, path string)
		rows   string
	}{
		{
			"another gateway's table", nil, func(id *sinks.Identity) { id.Gateway, id.LogID = "other", "another" },
			"run this in the database: DELETE FROM forebay_sinks WHERE target = 'pages'",
			func(t *testing.T, path string) { run(t, path, `DELETE FROM forebay_sinks WHERE target = 'pages'`) }, "a|2",
		},
		{
			"no database", func(t *testing.T, path string) {
				for _, suffix := range databaseFiles(t, path) {
					if err := os.WriteFile(path+suffix, []byte(strings.Repeat("what is this ", 500)), 0o600); err != nil {
						t.Fatal(err)
					}
				}
			}, nil, "move it elsewhere", func(t *testing.T, path string) { rename(t, path, path+".bad", os.Rename) }, "a|1",
		},
		{
			"no table", func(t *testing.T, path string) { run(t, path, `DROP TABLE pages`) }, nil,
			"`forebay sinks resume pages --accept-missing` to continue with an empty table", func(*testing.T, string) {}, "a|1",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			path := dbPath(t)
			s := newSink(t, totals(t, path))
			open(t, s, deliveredBelow(1, 1))
			deliver(t, s, batch(1, 1, lines(1, "a|1")...))
			if err := closeAndWait(s); err != nil {
				t.Fatal(err)
			}
			if c.before != nil {
				c.before(t, path)
			}
			id := deliveredBelow(2, 2)
			if c.id != nil {
				c.id(&id)
			}
			err := newSink(t, totals(t, path)).Open(t.Context(), id)
			if err == nil || !strings.Contains(err.Error(), c.way) {
				t.Fatalf("got %v, want the way out %q", err, c.way)
			}
			c.take(t, path)
			err = newSink(t, totals(t, path)).Open(t.Context(), id)
			if err == nil || !strings.Contains(err.Error(), "`forebay sinks resume pages --accept-missing`") {
				t.Fatalf("got %v, want the command that goes on", err)
			}
			id.Accepted = true
			s = newSink(t, totals(t, path))
			open(t, s, id)
			b := batch(2, 2, lines(2, "a|1")...)
			b.Gateway, b.LogID = id.Gateway, id.LogID
			deliver(t, s, b)
			expect(t, path, `SELECT page, score FROM pages`, c.rows)
		})
	}
}

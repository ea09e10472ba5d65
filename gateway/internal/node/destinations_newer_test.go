package node

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"forebay/internal/test/await"
)

// The error for a hole advises to put back a newer copy and to resume. That works for each newer
// copy, with and without a restart (HARD-CASES 41).
func TestANewerCopyIsPutBack(t *testing.T) {
	t.Parallel()
	for _, newer := range []string{"noon", "evening"} {
		t.Run(newer, func(t *testing.T) {
			t.Parallel()
			b := newBroker(t, 1, "clicks")
			p := newPlace(t, b, "clicks")
			if err := os.Mkdir(p.path("db"), 0o750); err != nil {
				t.Fatal(err)
			}
			p.sinks += p.rowsSink("db/rows.db", "")
			backUp := func(name string) {
				p.copied("files", name+"/files")
				p.copied("db", name+"/db")
			}
			putBack := func(name string) {
				for _, dir := range []string{"files", "db"} {
					p.move(dir, "before-"+name+"/"+dir)
					p.move(name+"/"+dir, dir)
				}
			}
			p.run(b, 0, 5)
			backUp("night")
			p.run(b, 5, 5)
			p.release()
			p.run(b, 10, 5)
			backUp("noon")
			p.run(b, 15, 5)
			backUp("evening")

			putBack("night")
			r := p.start()
			r.awaitSink("files", "failed")
			r.awaitSink("rows", "failed")
			putBack(newer)
			if newer == "noon" {
				r.stop()
				r = p.start()
				r.awaitLead()
			}
			for _, sink := range []string{"files", "rows"} {
				if err := r.PauseSink(t.Context(), sink, false); err != nil {
					t.Fatal(err)
				}
			}
			p.take(r, b, 20, 5)
			await.That(t, "the node to be ready", func() bool { return len(r.Ready()) == 0 }, func() string { return fmt.Sprintf("%+v", r.Ready()) })
			r.stop()
			p.wantValues("files", numbers(0, 25))
			if got := p.rows("db/rows.db"); !slices.Equal(got, numbers(0, 25)) {
				t.Errorf("the rows are %q", got)
			}
		})
	}
}

package node

import (
	"fmt"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/test/await"
)

func patternSinks(path string) func(name string, topics ...string) string {
	return func(name string, topics ...string) string {
		return fmt.Sprintf("[sinks.%s]\ntopics = [%s]\nmapping.columns = [{ name = 'v', value = 'string(value)' }]\n"+
			"sqlite = { path = %q, table = '{topic}' }\n", name, quoted(topics), path)
	}
}

func TestSinksWithDifferentTopicsShareAPattern(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "rows", "clicks", "orders")
	p := reloadablePlace(t, b, "rows", "clicks", "orders")
	sink := patternSinks(p.path("x.db"))
	set := func(sinks string) {
		p.sinks = sinks
		p.save()
	}
	p.sinks = sink("a", "rows", "clicks") + sink("b", "orders")
	r := p.up()
	b.produce("rows", 0, "1")
	b.produce("orders", 0, "order")
	r.awaitDelivered("a", 2)
	r.awaitDelivered("b", 2)

	set(sink("a", "rows", "clicks") + sink("b", "orders", "rows"))
	r.refusesReload("the same destination as sinks.a")
	set(sink("a", "clicks") + sink("b", "orders") + sink("c", "rows"))
	r.refusesReload(`topic "rows" that sink a writes`)
	set(sink("c", "clicks") + sink("b", "orders") + sink("d", "rows"))
	r.refusesReload("rename that sink first")

	await.That(t, "both sinks to have every batch", func() bool {
		lane, _ := r.view()
		return min(lane.Sinks()[0].Cursor, lane.Sinks()[1].Cursor) > lane.LastSeq()
	})
	set(sink("a", "clicks") + sink("b", "orders", "rows"))
	r.reload()
	set(sink("a", "clicks") + sink("renamed", "orders", "rows"))
	r.reload()
	b.produce("rows", 0, "2")
	r.awaitDelivered("renamed", 1)
	r.stop()
	if diff := cmp.Diff([]string{"1", "2"}, p.rows("x.db")); diff != "" {
		t.Error(diff)
	}
}

func TestNoTopicMovesWhileTheDatabaseIsAway(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "rows", "clicks", "orders")
	p := reloadablePlace(t, b, "rows", "clicks", "orders")
	sink := patternSinks(p.path("db/x.db"))
	old := sink("a", "rows", "clicks") + sink("b", "orders")
	moved := sink("a", "clicks") + sink("b", "orders", "rows")
	p.sinks = old
	r := p.up()
	refuses := func(sinks, why string) {
		t.Helper()
		p.sinks = sinks
		p.save()
		r.refusesReload(why)
	}
	b.produce("rows", 0, "1")
	r.awaitNext("rows", 0, 1)
	refuses(moved, `topic "rows" that sink a writes`) // neither has claimed anything yet
	r.stop()

	if err := os.Mkdir(p.path("db"), 0o700); err != nil {
		t.Fatal(err)
	}
	p.sinks = old
	p.save()
	r = p.up()
	r.awaitDelivered("a", 1)
	r.stop()
	if err := os.Rename(p.path("db"), p.path("away")); err != nil {
		t.Fatal(err)
	}
	r = p.start()
	r.awaitLead()
	b.produce("rows", 0, "2")
	r.awaitNext("rows", 0, 2)
	refuses(moved, "could not be queried")
	refuses(sink("b", "orders", "rows", "clicks"), "could not be queried")
	refuses(sink("c", "rows", "clicks")+sink("b", "orders"), "could not be queried")
}

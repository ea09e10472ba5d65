package e2e_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"

	"forebay/internal/api"
	"forebay/internal/test/await"
)

// Totals show any repeat and any loss. The rewind meets deliveries that are under way.
func TestARewindThroughKills(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	topic := b.topic("t", 3)
	s := b.settings(topic)
	path := t.TempDir() + "/pages.db"
	s.sinks = fmt.Sprintf(`
[sinks.pages.mapping]
columns = [ { name = "page", value = "string(partition)" }, { name = "tenths", value = "offset" }, { name = "records", value = "1" } ]
[sinks.pages.sqlite]
path = %q
table = "pages"
mode = "accumulate"
key = ["page"]
update = { tenths = "tenths + excluded.tenths", records = "records + excluded.records" }
`, path)
	g := newGateway(t, s)
	g.up()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	p := b.producer(topic, 3)
	var sending sync.WaitGroup
	sending.Go(func() {
		for ctx.Err() == nil {
			p.send(t.Context(), 20, mixed) // no transactions, so each offset is a record
		}
	})
	await.That(t, "some batches", func() bool { return count(totals(t, path)) > 1000 }, g.show)

	var done api.SinkRewound
	g.ask(&done, "sinks", "rewind", "pages", "--to", "oldest")
	g.kill9()
	g.up()
	if _, said, code := g.command("sinks", "resume", "pages"); code != 1 || !strings.Contains(said, "--accept-repeats") {
		t.Fatalf("the resume ends with %d: %s", code, said)
	}
	db, err := sql.Open("sqlite", path)
	if err != nil {
		t.Fatal(err)
	}
	_, err = db.ExecContext(ctx, strings.Join(done.Statements, "\n"))
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
	g.sinks("resume", "pages")
	g.kill9()
	g.up()
	cancel()
	sending.Wait()

	want := map[string]total{}
	for partition := range int32(3) {
		if n := b.ends(topic)[partitionID{topic, partition}]; n > 0 {
			want[fmt.Sprint(partition)] = total{n * (n - 1) / 2, n}
		}
	}
	await.That(t, "the totals", func() bool { return count(totals(t, path)) >= count(want) }, g.show)
	g.stop()
	if got := totals(t, path); !maps.Equal(got, want) {
		t.Errorf("the totals are %v, want %v", got, want)
	}
}

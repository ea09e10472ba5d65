package sqltest

import (
	"context"
	"slices"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/sinks/sinktest"
)

// tableCounts refuses records in the database, before the database, and for lack of a table.
func (c FieldCases) tableCounts(t *testing.T) {
	for _, table := range []string{"counted_a", "counted_b"} {
		c.DB.Exec(t, "CREATE TABLE "+table+" (id int NOT NULL PRIMARY KEY)")
	}
	target := insertInto("counted_{topic}")
	target.Create = false
	source := ofJSON()
	source.When = "offset != 6"
	sink := Open(t, c.sink(t, target, source), 1, 1)
	recs := Lines(`{"id":1}`, `{"id":1}`, `{"id":2}`, `{"id":1}`, `{"id":"x"}`, `{"id":3}`, `{"id":4}`)
	for i, topic := range strings.Fields("a b a a b missing a") {
		recs[i].Topic = topic
	}
	var tally record.Tally
	Must(t, sink.Deliver(tally.Attach(t.Context()), sinktest.NewBatch(1, 1, recs), func(context.Context, []record.Refusal) error { return nil }))
	c.DB.Expect(t, "SELECT id FROM counted_a ORDER BY id", "1 2")
	c.DB.Expect(t, "SELECT id FROM counted_b", "1")
	want := []record.TableCount{{Table: "counted_a", Written: 2, Refused: 1}, {Table: "counted_b", Written: 1, Refused: 1}, {Table: "counted_missing", Refused: 1}}
	if got := tally.Tables(); !slices.Equal(got, want) {
		t.Errorf("the counts are %+v, want %+v", got, want)
	}
}

package sqltest

import (
	"context"
	"slices"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sinktest"
)

// noticesHave expects one notice for each part.
func noticesHave(t *testing.T, sink sinks.Sink, parts ...string) {
	t.Helper()
	got := sink.(sinks.Notifier).Notices()
	if !slices.EqualFunc(got, parts, func(notice, part string) bool { return strings.Contains(record.Reveal(notice), part) }) {
		t.Errorf("the notices are %q, want %q", got, parts)
	}
}

func (c FieldCases) unstored(t *testing.T) {
	target := insertInto("lossy")
	sink := c.oneByOne(t, target, ofJSON(), Lines(`{"id":1}`, `{"id":2,"_id":0,"shipTo":"x","coupon":"y","none":null}`, `{"id":3}`))
	noticesHave(t, sink, `for "_id", "coupon", "shipTo", so those values are not stored`)

	// Neither a refused record nor a batch that was rolled back has lost anything.
	Deliver(t, sink, 3, 4, Lines(`{"id":"x","refused":1}`), 0)
	crash := func(context.Context, []record.Refusal) error { return sinktest.ErrCrashed }
	if err := sink.Deliver(t.Context(), sinktest.NewBatch(3, 5, Lines(`{"id":4,"undone":1}`)), crash); err == nil {
		t.Fatal("the batch was committed")
	}
	sink = Open(t, c.sink(t, target, ofJSON()), 4, 5)
	c.DB.Exec(t, "ALTER TABLE lossy ADD COLUMN ship_to text", "ALTER TABLE lossy ADD COLUMN other text")
	Must(t, sink.(sinks.Watcher).Watch(t.Context()))
	noticesHave(t, sink, `for "_id", "coupon", so those values are not stored`)
	if n := Open(t, c.sink(t, target, ofJSON()), 5, 5).(sinks.UnstoredCounter).UnstoredFields(); n != 2 {
		t.Errorf("%d unstored fields after a restart", n)
	}

	sink = Open(t, c.sink(t, growing("lossy"), ofJSON()), 6, 5)
	noticesHave(t, sink)
	Deliver(t, sink, 6, 5, Lines(`{"id":5,"":1}`))
	noticesHave(t, sink, `Set rest =`)

	target.AddColumnsStated = true
	sink = Open(t, c.sink(t, target, ofJSON()), 7, 6)
	Deliver(t, sink, 7, 6, Lines(`{"id":6,"coupon":"z"}`))
	noticesHave(t, sink)

	c.DB.Exec(t, "CREATE TABLE chosen (id int, _topic text, _partition int, _offset bigint)")
	noticesHave(t, c.oneByOne(t, insertInto("chosen"), ofJSON(), Lines(`{"id":1,"a":1}`, `{"id":2,"b":1}`)))
}

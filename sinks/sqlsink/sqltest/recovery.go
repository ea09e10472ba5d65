package sqltest

import (
	"errors"
	"slices"
	"testing"

	"forebay/sinks"
	"forebay/sinks/sinktest"
)

// deliverWith delivers one line of totals, with positions.
func deliverWith(t *testing.T, sink sinks.Sink, id sinks.Identity, seq uint64, positions string) {
	t.Helper()
	b := sinktest.NewBatch(id.Term, seq, Lines("a|1"))
	b.ID.Lane, b.LogID, b.Positions = id.Lane, id.LogID, func() string { return positions }
	Must(t, sink.Deliver(t.Context(), b, sinktest.Accept))
}

func (d *DB) hasMarks(t *testing.T, want ...sinks.Mark) {
	t.Helper()
	if got, err := d.Totals(t).(sinks.Adoptable).Marks(t.Context()); err != nil || !slices.Equal(got, want) {
		t.Fatalf("the marks are %+v (%v), want %+v", got, err, want)
	}
}

// positionsRefused: the failed statement does not take the batch's rows with it.
func positionsRefused(t *testing.T, d *DB) {
	sink := Open(t, d.Totals(t), 1, 1)
	deliverWith(t, sink, Identity(1, 1), 1, "after 1")
	d.Exec(t, "ALTER TABLE forebay_positions RENAME TO away")
	deliverWith(t, sink, Identity(1, 1), 2, "after 2")
	d.Expect(t, "SELECT score FROM pages", "2")
	d.hasMarks(t, sinks.Mark{Term: 1, Next: 3})
	d.Exec(t, "ALTER TABLE away RENAME TO forebay_positions")
	d.hasMarks(t, sinks.Mark{Term: 1, Next: 3})
}

// addedAgain: the lanes of a new sink open at once, after its predecessor's table was dropped.
func addedAgain(t *testing.T, d *DB) {
	for _, added := range []struct {
		name string
		next uint64
	}{{"a", 5}, {"a", 1}, {"b", 1}, {"c", 9}} {
		lanes, opened := map[sinks.Identity]sinks.Sink{}, make(chan error, 3)
		for lane := range uint32(3) {
			sink, id := d.Totals(t), sinktest.Identity(1, added.next)
			id.Sink, id.New, id.Lane, id.Next.Lane = added.name, true, lane, lane
			lanes[id] = sink
			go func() { opened <- again(t, func() error { return sink.Open(t.Context(), id) }) }()
		}
		Must(t, errors.Join(<-opened, <-opened, <-opened))
		for id, sink := range lanes {
			deliverWith(t, sink, id, added.next, "")
			Must(t, sink.Close())
		}
		d.Expect(t, "SELECT score FROM pages", "3")
		d.Exec(t, "DROP TABLE pages")
		if _, err := d.Totals(t).(sinks.Adoptable).Marks(t.Context()); !errors.Is(err, sinks.ErrAbsent) {
			t.Fatalf("the marks of a dropped table: got %v, want %v", err, sinks.ErrAbsent)
		}
	}
}

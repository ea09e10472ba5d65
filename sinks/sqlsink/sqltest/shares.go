package sqltest

import (
	"errors"
	"testing"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

// sharedPattern tests sinks with different topics and the same table = "{topic}".
func sharedPattern(t *testing.T, d *DB) {
	open := func(name, was string, next uint64, n *sinks.Neighbours) (sinks.Sink, error) {
		target := Raw()
		target.Table = "{topic}"
		sink, err := sqlsink.NewServer(d.Config(d.Addr, d.Space, target, sinks.Env{Neighbours: n}))
		Must(t, err)
		t.Cleanup(func() { _ = sink.Close() })
		id := Identity(1, next)
		id.Sink, id.Was = name, was
		return sink, sink.Open(t.Context(), id)
	}
	deliver := func(name, was, topic string, seq uint64, apart ...string) {
		t.Helper()
		sink, err := open(name, was, seq, &sinks.Neighbours{Self: name, Apart: apart})
		Must(t, err)
		Deliver(t, sink, 1, seq, []record.Record{{Topic: topic, Offset: int64(seq)}})
		if marks, err := sink.(sinks.Adoptable).Marks(t.Context()); err != nil || len(marks) != 1 || marks[0].Next != seq+1 {
			t.Errorf("sink %s has the marks %v, %v after batch %d", name, marks, err, seq)
		}
	}
	_, err := open("a", "", 1, nil) // as version 0.3 does
	Must(t, err)
	deliver("b", "", "y", 1, "a")
	deliver("a", "", "x", 1, "b")
	deliver("c", "b", "y", 1, "a") // the renamed sink has this batch
	deliver("c", "", "y", 2, "a")
	deliver("b", "", "z", 1, "a", "c")
	d.Expect(t, `SELECT topic, "offset" FROM x UNION ALL SELECT topic, "offset" FROM y UNION ALL SELECT topic, "offset" FROM z ORDER BY 1, 2`, "x|1 y|1 y|2 z|1")
	d.Expect(t, `SELECT sink FROM forebay_sinks WHERE target = '{topic}'`, "a")
	for _, n := range []sinks.Neighbours{
		{Self: "b", Apart: []string{"a"}, Overlapping: []string{"c"}},
		{Self: "d", Apart: []string{"a", "b"}},
		{Self: "d", Apart: []string{"a"}},
	} {
		if _, err := open(n.Self, "", 1, &n); !errors.Is(err, sinks.ErrForeign) {
			t.Errorf("%+v: got %v, want a foreign destination", n, err)
		}
	}
}

package state

import (
	"testing"

	"forebay/internal/record"
)

// TestLeftOutIsBounded: when there are too many runs, the oldest batches lose all of theirs.
func TestLeftOutIsBounded(t *testing.T) {
	scattered := func(n int) exclusions {
		x := exclusions{records: n, partitions: []exclusion{{topic: "t"}}}
		for i := range int64(n) {
			x.partitions[0].runs = append(x.partitions[0].runs, offsetRange{2 * i, 2 * i})
		}
		return x
	}
	var l leftOut
	l.put(1, "a", scattered(1))
	l.put(2, "b", scattered(maxLeftOut/2))
	l.put(2, "a", scattered(10))
	l.put(3, "a", exclusions{})
	l.put(4, "a", scattered(maxLeftOut/2))
	l.prune(New().isUnderWay)
	left := func() (out []record.Done) {
		for _, b := range l.batches {
			out = append(out, record.Done{Sink: b.sink, Seq: b.seq})
		}
		return out
	}
	diff(t, []record.Done{{Sink: "b", Seq: 2}, {Sink: "a", Seq: 4}}, left())
	l.remove("a")
	diff(t, []record.Done{{Sink: "b", Seq: 2}}, left())
	l.release(2)
	if len(l.batches) != 0 || l.runs != 0 {
		t.Errorf("%d batches with %d runs are left", len(l.batches), l.runs)
	}
	l.put(5, "a", scattered(maxLeftOut+1))
	l.prune(New().isUnderWay)
	if l.runs != 0 {
		t.Errorf("%d runs are kept", l.runs)
	}
}

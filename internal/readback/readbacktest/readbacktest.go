// Package readbacktest provides helpers that test a sink's implementation of package readback
// without running a log.
package readbacktest

import (
	"math"
	"testing"

	"forebay/internal/readback"
	"forebay/internal/record"
)

// Unmatched lists the offsets of the records that do not have exactly one row with their digest.
func Unmatched(t testing.TB, sink readback.Source, recs []record.Record) (offsets []int64) {
	t.Helper()
	r, err := sink.ReadBack(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	scope := readback.Scope{Spans: map[readback.Stream]readback.Span{}, Has: func(record.BatchID) bool { return true }}
	var want []readback.Row
	for i := range recs {
		var e readback.Expected
		if err := r.Expect(t.Context(), &recs[i], &e); err != nil || len(e.Digests) != 1 {
			t.Fatalf("offset %d gives %+v: %v", recs[i].Offset, e, err)
		}
		scope.Spans[e.Stream] = readback.Span{Last: math.MaxInt32}
		want = append(want, readback.Row{Stream: e.Stream, Offset: recs[i].Offset, Digest: e.Digests[0]})
	}
	found := map[readback.Row]int{}
	err = r.Scan(t.Context(), scope, func(row readback.Row) error {
		row.Batch = record.BatchID{}
		found[row]++
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range want {
		if found[row] != 1 {
			offsets = append(offsets, row.Offset)
		}
	}
	return offsets
}

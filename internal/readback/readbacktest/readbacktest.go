// Package readbacktest provides helpers that test a sink's implementation of package readback
// without running a log.
package readbacktest

import (
	"context"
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

// Delivered is a sink whose reader is told, as by the continuous audit, that each record came with one
// delivery.
type Delivered struct {
	readback.Source
	readback.Delivery
}

// ReadBack implements [readback.Source].
func (d Delivered) ReadBack(ctx context.Context) (readback.Reader, error) {
	r, err := d.Source.ReadBack(ctx)
	abilities := readback.AbilitiesOf(r)
	if abilities.UseDeliveries == nil {
		return r, err
	}
	abilities.UseDeliveries(func() {})
	return deliveredReader{r, abilities.NoteDelivery, d.Delivery}, err
}

// deliveredReader declares no abilities, so that every record passes through its Expect.
type deliveredReader struct {
	readback.Reader
	noteDelivery func(readback.Delivery)
	delivery     readback.Delivery
}

func (r deliveredReader) Expect(ctx context.Context, rec *record.Record, into *readback.Expected) error {
	defer r.noteDelivery(r.delivery)
	return r.Reader.Expect(ctx, rec, into)
}

package recordview

import (
	"errors"
	"testing"

	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate/state"
)

// tail asks a new reader each time, as if another node answered.
func (l *memoryLog) tail(after string) api.Tail {
	l.t.Helper()
	got, err := New(l).Tail(l.t.Context(), api.TailQuery{After: after})
	if err != nil {
		l.t.Fatal(err)
	}
	return got
}

func TestTailShowsEachRecordOnceBeforeItsCut(t *testing.T) {
	l := newLog(t, 2)
	l.apply(l.block(5, 1, 0))
	got, next := l.tail(""), []int64{15, 10}
	catchUp := func() {
		t.Helper()
		for got.More = true; got.More; {
			if got = l.tail(got.Next); len(got.Records) > tailBytes/recordCost || got.Missed != nil {
				t.Fatalf("an answer has %d records, and has missed %v", len(got.Records), got.Missed)
			}
			for _, rec := range got.Records {
				if rec.Offset != next[rec.Partition] || len(rec.Value) > tailRecordBytes || rec.Clipped != (int64(len(rec.Value)) < rec.Bytes) {
					t.Fatalf("got %d@%d with %d of %d bytes, want one of %v", rec.Partition, rec.Offset, len(rec.Value), rec.Bytes, next)
				}
				next[rec.Partition]++
			}
		}
		for p, at := range l.Positions() {
			if next[p] != at.Next {
				t.Fatalf("partition %d is shown up to %d of %d", p, next[p], at.Next)
			}
		}
	}
	l.apply(l.block(10_000, 1, 0, 1))
	catchUp()
	for _, part := range record.Split(l.block(10, 300<<10, 1)) { // with cuts between its parts
		l.apply(l.cut(), part, l.block(1, 1, 0))
		catchUp()
	}
	l.apply(l.cut())
	catchUp()
}

func TestASlowReaderIsToldWhatItMissed(t *testing.T) {
	l := newLog(t, 1)
	place := l.tail("").Next
	for range 3 {
		l.apply(l.block(1, 1, 0), l.cut())
	}
	l.apply(state.Release{Term: 1, Seq: 2, At: at0})
	got := l.tail(place)
	want := api.MissedBatches{First: record.BatchID{Seq: 1}.String(), Last: record.BatchID{Seq: 2}.String()}
	if len(got.Missed) != 1 || got.Missed[0] != want || len(got.Records) != 1 || got.Records[0].Offset != 12 {
		t.Errorf("got %+v", got)
	}
	if behind := newLog(t, 1).tail(got.Next); behind.Next != got.Next {
		t.Errorf("a node that is behind moves the place from %s to %s", got.Next, behind.Next)
	}
	if _, err := New(l).Tail(t.Context(), api.TailQuery{After: "other" + place}); !errors.Is(err, api.ErrConflict) {
		t.Errorf("a place in another log: %v", err)
	}
}

func TestFirstRecordsAreFewAndShort(t *testing.T) {
	l := newLog(t, 1)
	l.apply(l.block(1, 1, 0), l.cut(), state.Release{Term: 1, Seq: 1, At: at0})
	l.apply(l.block(50, 10_000, 0), l.cut())
	for seq, want := range map[uint64]error{1: record.ErrReleased, 2: nil, 3: api.ErrNotFound} {
		got, err := New(l).FirstRecords(t.Context(), record.BatchID{Seq: seq}, false)
		if !errors.Is(err, want) || (err == nil && (len(got.Records) != firstRecords || len(got.Records[0].Value) != glimpseBytes)) {
			t.Errorf("batch %d: %d records, %v", seq, len(got.Records), err)
		}
	}
}

package state

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"forebay/internal/record"
)

// parkBatch cuts a batch of n records of t/1, which one sink parks and all sinks finish.
func (l *log) parkBatch(sink string, n int) {
	l.t.Helper()
	at, _ := l.s.Position("t", 1)
	index := l.ok(small(l.t, from("t", 1, at.Next, n)))
	l.cut()
	e := Refuse{Sink: sink, Term: 1, Seq: l.s.LastSeq(), At: at0}
	for i := range int64(n) {
		id := record.RecordID{Topic: "t", Partition: 1, Offset: at.Next + i}
		e.Refusals = append(e.Refusals, RefusedRecord{Refusal: record.Refusal{RecordID: id}, Indexes: []uint64{index}, Bytes: 10})
	}
	l.ok(e)
	for _, k := range l.s.Sinks() {
		l.done(k.Name)
	}
}

// logWithParked has an empty batch 1, and then batches that sink a has parked.
func logWithParked(t testing.TB, batches, each int) *log {
	l := newLog(t)
	l.ok(SinkAdd{Name: "a", At: at0})
	l.ok(SinkAdd{Name: "b", At: at0})
	l.ok(ForcedCut{Term: 1, Seq: 1, At: at0})
	l.done("a")
	l.done("b")
	for range batches {
		l.parkBatch("a", each)
	}
	return l
}

func everyRecord(record.RecordID) bool { return true }

// The test disguises the records of sink a as records that each query selects. Only a query that
// reads all parked records can notice that.
func TestDeliveriesDoNotReadOtherParkedRecords(t *testing.T) {
	l := logWithParked(t, 3, 10)
	l.parkBatch("b", 2)
	for i := range 30 {
		r := &l.s.parked.refs[i]
		r.Sink, r.Batch.Seq = "b", 1
	}
	if count, first := l.s.ParkedOf("b", 100); count != 2 || len(first) != 2 {
		t.Errorf("ParkedOf counts %d records and names %d, want 2", count, len(first))
	}
	diff(t, []uint64{31, 32}, l.s.ParkedIDs("b"))
	diff(t, map[string]int64{"a": 30, "b": 2}, l.s.ParkedBySink())
	if ids := l.s.LeftOutParked("b", 1, everyRecord); len(ids) > 0 {
		t.Errorf("LeftOutParked has read the records %d", ids)
	}
	if size, refs := l.s.BytesToCopy(1, 0), l.s.ToCopy(1, 0, 100); size > 0 || len(refs) > 0 {
		t.Errorf("%d bytes and %d records are to be copied, want none", size, len(refs))
	}
	l.ok(Release{Term: 1, Seq: 1, At: at0})
}

// checkParkedIndex compares the queries that use the index with a scan of all parked records.
func checkParkedIndex(t testing.TB, s *State) {
	t.Helper()
	all := s.Parked()
	idsWhere := func(wanted func(ParkedRef) bool) (ids []uint64, size int64) {
		for _, r := range all {
			if wanted(r) {
				ids, size = append(ids, r.ID), size+r.Bytes+ParkedOverhead
			}
		}
		return ids, size
	}
	counts, totals := map[string]int64{}, map[string]ParkedTotal{}
	for _, r := range all {
		counts[r.Sink]++
		total, known := totals[r.Sink]
		if !known {
			total.FirstSeq = r.Batch.Seq
		}
		totals[r.Sink] = ParkedTotal{total.Records + 1, total.Bytes + r.size(), total.FirstSeq}
		ofSink, _ := idsWhere(func(o ParkedRef) bool { return o.Sink == r.Sink })
		inBatch, _ := idsWhere(func(o ParkedRef) bool { return o.Sink == r.Sink && o.Batch == r.Batch })
		due, size := idsWhere(func(o ParkedRef) bool {
			return (!o.Copied && o.Batch.Seq <= r.Batch.Seq) || (o.Copied && o.Indexes[0] < r.Indexes[0])
		})
		var toCopy []uint64
		for _, ref := range s.ToCopy(r.Batch.Seq, r.Indexes[0], len(all)) {
			toCopy = append(toCopy, ref.ID)
		}
		listsAgree := slices.Equal(ofSink, s.ParkedIDs(r.Sink)) && slices.Equal(inBatch, s.LeftOutParked(r.Sink, r.Batch.Seq, everyRecord))
		copiesAgree := slices.Equal(due, toCopy) && size == s.BytesToCopy(r.Batch.Seq, r.Indexes[0])
		if !listsAgree || !copiesAgree {
			t.Fatalf("the index differs from a scan for parked record %+v", r)
		}
	}
	if got := s.ParkedBySink(); !maps.Equal(counts, got) {
		t.Fatalf("the index counts %v, and a scan %v", got, counts)
	}
	if got := s.ParkedTotals(); !maps.Equal(totals, got) {
		t.Fatalf("the index has the totals %v, and a scan %v", got, totals)
	}
}

func TestTheParkedIndexFollowsEveryChange(t *testing.T) {
	l := logWithParked(t, 2, 4)
	l.parkBatch("b", 3)
	l.parkBatch("a", 2)
	copyOf := func(id uint64) any { return Copies(id, small(t, from("t", 1, int64(id-1), 1)))[0] }
	for _, next := range []func() any{
		func() any { return copyOf(6) },
		func() any { return copyOf(2) },
		func() any { return copyOf(10) },
		func() any { return copyOf(6) },
		func() any { return Discard{IDs: []uint64{12, 2, 3, 12}, At: at0} },
		func() any { return Unpark{Sink: "a", Term: 1, Seq: 3, IDs: []uint64{5, 6}, At: at0} },
		func() any { return Readdress{From: "a", To: "b", At: at0} },
		func() any { e, _ := l.s.NextRedrive([]uint64{1, 4, 10}, at0); return e },
		func() any { return Release{Term: 1, Seq: 5, At: at0} },
		func() any { return Discard{IDs: l.s.ParkedIDs(""), At: at0} },
	} {
		l.ok(next())
		checkParkedIndex(t, l.s)
		checkParkedIndex(t, reopened(t, l.s))
	}
	if first := l.s.FirstSeq(); first != 3 {
		t.Errorf("the oldest batch is %d, want 3, which had the oldest record without a copy", first)
	}
}

// BenchmarkDeliveryBesideParkedRecords makes the queries of a delivery, a scrape and a release.
func BenchmarkDeliveryBesideParkedRecords(b *testing.B) {
	for _, batches := range []int{1, 500} {
		s := logWithParked(b, batches, 1000).s
		b.Run(fmt.Sprint(batches*1000), func(b *testing.B) {
			for b.Loop() {
				s.ParkedOf("a", 100)
				s.ParkedOf("b", 100)
				s.LeftOutParked("b", s.LastSeq(), everyRecord)
				s.ParkedBySink()
				s.BytesToCopy(1, 0)
				s.parked.oldestBatch()
				s.Floor()
			}
		})
	}
}

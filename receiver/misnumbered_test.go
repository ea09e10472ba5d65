package receiver

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// serveDeltas serves the offsets 0 to 8. The batch of 3 to 5 declares count records, and holds one
// for each delta. A record's value is its place in that batch.
func serveDeltas(t *testing.T, count int32, deltas ...int32) *broker {
	t.Helper()
	odd := kmsg.RecordBatch{Magic: 2, FirstOffset: 3, LastOffsetDelta: 2, ProducerID: -1, NumRecords: count}
	for i, delta := range deltas {
		odd.Records = append(odd.Records, wireRecords(kmsg.Record{OffsetDelta: delta, Value: []byte{byte(i)}})...)
	}
	b, batches := newBroker(t, 1, "a"), threeBatches()
	b.produce(numbered("a", 1, 0, 9)...)
	batches[1] = wireBatch(odd)
	b.serveAsStored(batches, 9)
	return b
}

func TestMisnumberedRecordsGetTheOffsetsOfTheirPlaces(t *testing.T) {
	t.Parallel()
	for _, deltas := range [][]int32{{1, 2, 3}, {0, 0, 0}, {2, 1, 0}} {
		for _, from := range []int64{0, 4} {
			t.Run(fmt.Sprint(deltas, " from ", from), func(t *testing.T) {
				t.Parallel()
				b, l := serveDeltas(t, 3, deltas...), newMemLog(t)
				b.commit("g", "a", 0, from)
				r := start(t, b.config("a"), l)
				s := r.awaitStatus("the end", func(s Status) bool {
					return s.partition("a", 0).Next == 9 || s.partition("a", 0).State == StateBlocked
				})
				got := recordsOf(l, "a", 0)
				if len(got) != int(9-from) {
					t.Fatalf("%d records: %+v", len(got), s.partition("a", 0))
				}
				for _, rec := range got {
					if rec.Offset/3 == 1 && int64(rec.Value[0]) != rec.Offset-3 {
						t.Errorf("record %d of the batch has offset %d", rec.Value[0], rec.Offset)
					}
				}
				if !r.Status().hasNote("a/0: the records at offsets 3 to 5") {
					t.Errorf("notes %+v", s.Notes)
				}
			})
		}
	}
}

func TestRecordsWithoutAnOffsetBlockAndSayWhy(t *testing.T) {
	t.Parallel()
	for says, c := range map[string]struct {
		count  int32
		deltas []int32
	}{
		"4 records for offsets 3 to 5":                     {4, []int32{0, 1, 2, 3}},
		"more than the 3 records that the header declares": {3, []int32{0, 1, 2, 3}},
		"a record declares offset 5":                       {2, []int32{2, 3}},
		"a record declares offset 3":                       {2, []int32{0, 0}},
	} {
		t.Run(says, func(t *testing.T) {
			t.Parallel()
			l := newMemLog(t)
			r := start(t, serveDeltas(t, c.count, c.deltas...).config("a"), l)
			p := r.awaitStatus("the blockage", func(s Status) bool {
				return s.partition("a", 0).Next == 9 || s.partition("a", 0).State == StateBlocked
			}).partition("a", 0)
			if !strings.Contains(p.Detail, says) || p.BlockingLast != 5 {
				t.Fatalf("%+v", p)
			}
			r.skip(t, "a", 0)
			l.await("what lies behind it", func() bool { return l.positions[partKey("a", 0)].Next == 9 })
		})
	}
}

package sqlite

import (
	"slices"
	"testing"

	"forebay/internal/readback"
	"forebay/sinks/sqlsink/sqltest"
)

func TestAnAuditComparesADefaultColumnWhereTheRecordFillsIt(t *testing.T) {
	cfg := ofFields(t, dbPath(t), "t")
	run(t, cfg.Path, "CREATE TABLE t (id int, n int DEFAULT 7, _topic text, _partition int, _offset int)")
	s, recs := newSink(t, cfg), lines(62, `{"id":1}`, `{"id":2,"n":1}`, `{"id":3,"n":1}`, `{"id":4,"n":null}`)
	open(t, s, identity(1, 1))
	deliver(t, s, batch(1, 1, recs...))
	run(t, cfg.Path, "UPDATE t SET n = 7 WHERE id = 3")

	r, err := newSink(t, cfg).ReadBack(t.Context())
	sqltest.Must(t, err)
	defer r.Close()
	var e readback.Expected
	want := map[int64]uint64{}
	for i := range recs {
		sqltest.Must(t, r.Expect(t.Context(), &recs[i], &e))
		want[recs[i].Offset] = e.Digests[0]
	}
	if r.Expect(t.Context(), &lines(63, `{"id":5}`)[0], new(readback.Expected)) == nil {
		t.Error("a second record of an offset lacks the field, and its row would count as changed")
	}
	var equal []int64
	scope := readback.Scope{Spans: map[readback.Stream]readback.Span{e.Stream: {Last: 99}}}
	sqltest.Must(t, r.Scan(t.Context(), scope, func(row readback.Row) error {
		if row.Digest == want[row.Offset] {
			equal = append(equal, row.Offset)
		}
		return nil
	}))
	if !slices.Equal(equal, []int64{62, 63, 65}) {
		t.Errorf("the offsets %v are equal, want all but 64", equal)
	}
}

package audit

import (
	"slices"
	"strings"
	"testing"

	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/record"
)

func TestAnOffsetSetJoinsItsSpans(t *testing.T) {
	var s offsetSet
	for _, span := range [][2]int64{{20, 21}, {3, 4}, {8, 9}, {5, 8}, {20, 20}} {
		s.add(span[0], span[1])
	}
	if !slices.Equal(s, offsetSet{{First: 3, Last: 9}, {First: 20, Last: 21}}) {
		t.Fatalf("the spans are %v", s)
	}
	for offset, want := range map[int64]int64{0: 2, 3: 9, 9: 9, 10: 19, 22: never} {
		if got := s.lastAlike(offset); got != want {
			t.Errorf("the run of offset %d ends at %d, want %d", offset, got, want)
		}
	}
}

func TestAKeyIsJudgedByWhatItsSinkGotOfKafka(t *testing.T) {
	const uncertain = "keys whose records have no certain order"
	const early = "records before its first rows"
	first := offsetSet{{First: 0, Last: 0}}
	for _, c := range []struct {
		changes, row string
		began        int64
		refused      offsetSet
		compacted    bool
		want         string
	}{
		{changes: "a b", row: "b", began: 1, want: "equal"},
		{changes: "a b", row: "", began: 1, want: "absent"},
		{changes: "a b", row: "", began: 2, want: early},
		{changes: "a b", row: "a", began: 2, want: "changed"},
		{changes: "ab c?", row: "cx", began: 1, want: early},
		{changes: "ab c?", row: "cx", want: "changed"},
		{changes: "a@2 b@1", row: "b@1", began: 1, want: early},
		{changes: "a", row: "", refused: first, want: "refused records"},
		{changes: "a", row: "a", refused: first, want: "equal"},
		{changes: "a b", row: "a", refused: first, want: "changed"},
		{changes: "a b,lane", row: "a", want: uncertain},
		{changes: "a b,lane", row: "x", want: "changed"},
		{changes: "a c,later", row: "b", want: "changed"},
		{changes: "a c,later", row: "b", compacted: true, want: uncertain},
	} {
		sh := &share{end: never, began: c.began, refused: c.refused}
		if got := judgedFromKafka(t, sh, c.compacted, c.changes, c.row); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

// judgedFromKafka takes texts as changeOf does. The changes have the offsets from 0 on.
func judgedFromKafka(t *testing.T, sh *share, compacted bool, changes, row string) string {
	t.Helper()
	s := newSinkCheck(&audit{}, "s")
	s.built = new(sinkbuild.Sink)
	s.source = &kafkaSource{sinkCheck: s}
	s.shares = []*share{sh, sh}
	s.holes = compacted
	k := newKeyComparison(s, nil)
	defer k.close()
	if row != "" {
		written := changeOf(row, 0)
		stored := storedRow{version: written.Version}
		for _, cell := range written.Cells {
			stored.cells = append(stored.cells, cell.Digest)
		}
		must(t, k.items.Add(stored.item(&k.writer)))
	}
	for i, text := range strings.Fields(changes) {
		c := changeOf(text, int64(i))
		c.batch = record.BatchID{} // only the partition tells
		c.nth = uint64(i)
		must(t, k.items.Add(c.item(&k.writer)))
	}
	must(t, k.judgeAll(t.Context()))
	var all []string
	for _, d := range k.Differences {
		all = append(all, string(d.Kind))
	}
	k.excused.addTo(k.Check, "offsets")
	for _, u := range k.Unproved {
		all = append(all, u.What)
	}
	if k.Equal > 0 {
		all = append(all, "equal")
	}
	return strings.Join(all, ", ")
}

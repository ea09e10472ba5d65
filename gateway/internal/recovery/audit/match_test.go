package audit

import (
	"errors"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/base/extsort"
	"forebay/internal/readback"
	"forebay/internal/record"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestTheSorterMergesRunsAndLeavesNoFile(t *testing.T) {
	dir := t.TempDir()
	s, random := (Scratch{Dir: dir}).newSorter(byOffset), rand.New(rand.NewPCG(1, 2))
	s.RunItems = 1000
	var want, got []item
	for i := range 20_000 {
		it := item{offset: random.Int64(), digest: random.Uint64(), seq: random.Uint64(), lane: random.Uint32(), stream: random.Uint32N(5), role: role(i % 4)}
		if i%100 == 0 {
			it.rest = strings.Repeat("r", i)
		}
		want = append(want, it)
		must(t, s.Add(it))
	}
	if names, _ := os.ReadDir(dir); len(names) > 0 {
		t.Errorf("the directory has %v", names)
	}
	must(t, s.Drain(t.Context(), func(it item) error { got = append(got, it); return nil }))
	slices.SortFunc(want, byOffset)
	if !slices.Equal(got, want) {
		t.Error("the merged items are not the sorted ones")
	}

	s = (Scratch{Dir: dir + "/missing"}).newSorter(byOffset)
	s.RunItems = 1
	if err := s.Add(item{}); !errors.Is(err, extsort.ErrTempFile) {
		t.Errorf("without a directory: %v", err)
	}
}

func TestTemporaryFilesFallBackToTheDataDirectory(t *testing.T) {
	chosen, data := t.TempDir(), t.TempDir()
	for _, c := range []struct{ variable, data, want string }{
		{chosen, data, chosen},
		{chosen + "/missing", data, data},
		{chosen + "/missing", data + "/missing", chosen + "/missing"},
	} {
		t.Setenv("TMPDIR", c.variable)
		if got := TempDir(c.data); got != c.want {
			t.Errorf("%+v gives %s", c, got)
		}
	}
}

func TestRowsWithoutOffsetsArePairedByContent(t *testing.T) {
	anonymous, located := (Scratch{}).newSorter(byContent), (Scratch{}).newSorter(byOffset)
	for offset, digest := range []uint64{7, 7, 8, 9} {
		must(t, anonymous.Add(item{role: wanted, seq: 1, offset: int64(offset), digest: digest}))
	}
	for _, digest := range []uint64{9, 7, 8, 8, 5, 10} {
		must(t, anonymous.Add(item{role: found, seq: 1, digest: digest}))
	}
	var unknown int64
	var got []Kind
	must(t, locate(t.Context(), anonymous, located.Add, func(_ record.BatchID, n int64) { unknown += n }))
	must(t, groups(t.Context(), located, func(item) bool { return true }, func(g *group) { got = append(got, g.atSink(0)) }))
	if want := []Kind{"", Absent, Repeated, ""}; !slices.Equal(got, want) || unknown != 2 {
		t.Errorf("got %q and %d unknown rows, want %q and 2", got, unknown, want)
	}
}

func TestOnlyKafkaHavingARecordIsLoss(t *testing.T) {
	p := &partitionCheck{partition: partition{Topic: "t"}, topic: &topicCheck{tally: tally{Check: new(Check)}}}
	h := &history{gaps: map[partition][]move{p.partition: {{first: 10, last: 19}}}}
	for _, offset := range []int64{3, 9, 20, 30, 25, 26} { // a hole, a gap, and a step back
		p.extend(offset, h)
	}
	if diff := cmp.Diff([]readback.Span{{First: 3, Last: 9}, {First: 20, Last: 26}}, p.spans); diff != "" {
		t.Error(diff)
	}
	p.judge(&group{offset: 3, count: [roles]int64{wanted: 1}})
	p.judge(&group{offset: 4, count: [roles]int64{found: 1}})
	p.judge(&group{offset: 6, count: [roles]int64{found: 1}})
	p.judge(&group{offset: 9, count: [roles]int64{found: 1, wanted: 1}})
	p.judge(&group{offset: 25, count: [roles]int64{found: 1, wanted: 2}, matched: 1})
	want := &Check{Equal: 1, Mend: []string{"`forebay offsets set t --partition 0 --to 4`"}, Differences: []*Difference{
		{Kind: Lost, Count: 2, Ranges: []record.Range{{Topic: "t", First: 4, Last: 6}}},
		{Kind: Changed, Count: 1, Ranges: []record.Range{{Topic: "t", First: 9, Last: 9}}},
	}}
	if diff := cmp.Diff(want, p.topic.Check); diff != "" {
		t.Error(diff)
	}
}

func TestARecordThatCameTwiceExcusesAllItsRows(t *testing.T) {
	for rows, want := range map[int64]Kind{2: Absent, 3: "", 6: "", 7: Repeated} {
		g := group{count: [roles]int64{found: rows, wanted: 3, further: 2}, matched: min(rows, 3)}
		if got := g.atSink(g.spare(2)); got != want {
			t.Errorf("%d rows give %q, want %q", rows, got, want)
		}
	}
}

package mergeplan

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"forebay/sinks/internal/kind/iceberg/tablefile"
)

func TestTiering(t *testing.T) {
	const kb, mb = 1 << 10, 1 << 20
	type run struct {
		name  string
		count int
		size  int64
	}
	for name, c := range map[string]struct {
		rule Rule
		runs []run
		// want has the lengths of the groups.
		want []int
	}{
		"no tier is full":         {runs: []run{{"batch-0", 15, kb}, {"merged-0", 15, 20 * kb}}},
		"we have filled a tier":   {runs: []run{{"batch-1", 15, kb}, {"batch-0", 1, kb}, {"batch-2", 3, kb}}, want: []int{16}},
		"another has filled it":   {runs: []run{{"batch-0", 15, kb}, {"batch-1", 1, kb}, {"batch-0", 3, kb}}},
		"a lane has left it":      {Rule{Abandoned: 40}, []run{{"batch-7", 50, kb}}, []int{16, 16}},
		"bytes end a group":       {runs: []run{{"batch-0", 7, 40 * mb}}, want: []int{3, 3}},
		"large enough":            {Rule{Quiet: 99}, []run{{"batch-0", 20, 64 * mb}}, nil},
		"another program's":       {Rule{Abandoned: 99, Quiet: 99}, []run{{"00000-0", 20, kb}}, nil},
		"a finished partition":    {Rule{Quiet: 99}, []run{{"merged-0", 2, 9 * mb}, {"batch-0", 3, kb}}, []int{5}},
		"late rows in such a one": {Rule{Quiet: 99}, []run{{"merged-0", 1, 9 * mb}, {"batch-0", 3, kb}}, []int{3}},
	} {
		var files []*tablefile.DataFile
		for _, r := range c.runs {
			for range r.count {
				files = append(files, &tablefile.DataFile{File: &tablefile.File{
					Location: fmt.Sprint(r.name, "-", len(files)), Format: "PARQUET", Partition: &tablefile.Partition{},
					Rows: 1, Size: r.size, Sequence: int64(len(files) + 1),
				}})
			}
		}
		c.rule.Target = MaxMergeBytes
		var got []int
		for _, g := range c.rule.Groups(files) {
			got = append(got, len(g))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: groups of %v files, want %v", name, got, c.want)
		}
	}
}

func TestCompactorTellsAges(t *testing.T) {
	var c Planner
	now := time.Now()
	c.Halve(now, 8<<20)
	for minute := range int64(100) {
		now = now.Add(time.Minute)
		c.Observe(now, minute+1)
		if halved := c.Rule(now, 0, MaxMergeBytes).Target == 4<<20; halved != (minute < 60) {
			t.Errorf("in minute %d, halved is %v", minute, halved)
		}
	}
	if got := c.Rule(now, 1, 1000); got.Abandoned != 94 || got.Quiet != 69 || len(c.Seen) > 40 {
		t.Errorf("got %+v from %d sightings", got, len(c.Seen))
	}
}

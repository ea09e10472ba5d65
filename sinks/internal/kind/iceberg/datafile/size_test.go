package datafile

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"forebay/sinks"
)

func TestTheRowsOfARecordCountAtTheWidthOfTheTable(t *testing.T) {
	var columns []string
	for i := range 100 {
		columns = append(columns, fmt.Sprintf("c%d:long", i))
	}
	items := func(n int) string { return "[" + strings.Repeat(`{"c1":1},`, n-1) + `{"c1":1}]` }
	m := compiled(t, sinks.Mapping{Fields: "json", Each: "json(value)"})
	l := newLake(t, Settings{}, m, tableOf(t, strings.Join(columns, ",")))

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	// The later records fit a job as the mapping counts them, but not at the table's width.
	l.deliver(items(80_000), items(4000), items(4000))
	runtime.ReadMemStats(&after)

	l.wantRefusals("80000 rows of 100 columns")
	same(t, l.files[0].Count(), 8000)
	allocated := (after.TotalAlloc - before.TotalAlloc) >> 20
	t.Logf("allocated %d MiB", allocated)
	if allocated > 300 {
		t.Error("want at most 300 MiB")
	}
}

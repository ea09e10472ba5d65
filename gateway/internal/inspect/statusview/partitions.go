package statusview

import (
	"cmp"
	"slices"
	"strings"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

// partitionsTable shows all partitions. Unless allDetails is true, it omits the details that the
// list of problems already shows.
func partitionsTable(t *terminal.Table, lanes []api.Lane, allDetails bool) {
	type entry struct {
		api.Partition
		lane uint32
	}
	var entries []entry
	for _, l := range lanes {
		for _, p := range l.Partitions {
			entries = append(entries, entry{p, l.Lane})
		}
	}
	slices.SortFunc(entries, func(a, b entry) int {
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition.Partition, b.Partition.Partition))
	})
	const laneColumn = 2
	g := &terminal.Grid{Columns: []terminal.Column{
		{Title: "TOPIC", Name: true},
		{Title: "PARTITION"},
		{Title: "LANE", Drop: 2},
		{Title: "NEXT", Drop: 3},
		{Title: "END", Drop: 1},
		{Title: "LAG"},
		{Title: "STATE"},
		{Title: "DETAIL", Note: true},
	}}
	if len(lanes) == 1 {
		g.Columns = slices.Delete(g.Columns, laneColumn, laneColumn+1)
	}
	for _, p := range entries {
		lag := partitionLag(p.Partition)
		if !allDetails && p.State != "consuming" {
			p.Detail = ""
		}
		cells := []any{
			p.Topic, display.Offset(int64(p.Partition.Partition)), p.lane,
			display.Offset(p.Next), display.Offset(p.End), display.Offset(lag), p.State, p.Detail,
		}
		if len(lanes) == 1 {
			cells = slices.Delete(cells, laneColumn, laneColumn+1)
		}
		g.Row(cells...)
	}
	g.NotesBelow = !allDetails
	t.Grid(g)
}

// partitionLag returns the number of offsets that are left to consume, or -1 if that is unknown.
func partitionLag(p api.Partition) int64 {
	if p.End < 0 || p.Next < 0 {
		return -1
	}
	return max(p.End-p.Next, 0)
}

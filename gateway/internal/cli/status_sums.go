package cli

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

// reachLine says from when on the log has the batches of all these lanes.
func reachLine(t *terminal.Table, lanes []api.Lane) {
	reach := api.ReachOf(lanes)
	if reach == nil {
		return
	}
	text := fmt.Sprintf("the log goes back %s, to %s", api.Age(reach.Seconds), timeText(&reach.Since))
	if reach.Whole {
		text += ", its start"
	}
	t.Wrapped("reach    ", text)
}

// leftOutLines names the sinks whose mappings have left records out. A pipe and a narrow screen
// lack the table's columns for that.
func leftOutLines(t *terminal.Table, lanes []api.Lane) {
	written, leftOut := map[string]int64{}, map[string]int64{}
	for _, l := range lanes {
		for _, s := range l.Sinks {
			if s.Counts == nil {
				continue
			}
			written[s.Name] += s.Counts.Written
			if s.Counts.LeftOut > 0 {
				leftOut[s.Name] += s.Counts.LeftOut
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(leftOut)) {
		t.Wrapped("", fmt.Sprintf("sink %s: %d written, %d left out by its mapping, since the sink last started", name, written[name], leftOut[name]))
	}
	if len(leftOut) > 0 {
		t.Line("")
	}
}

// columnLines names the fields without a column, the values in the rest column, and the columns
// without a value. All can be meant, so they are not among the problems.
func columnLines(t *terminal.Table, lanes []api.Lane) {
	all, said := api.ColumnsOf(lanes), false
	say := func(sink, what string, names []string) {
		if len(names) > 0 {
			t.Wrapped("", fmt.Sprintf("sink %s: %s: %s", sink, what, strings.Join(names, ", ")))
			said = true
		}
	}
	for _, sink := range slices.Sorted(maps.Keys(all)) {
		kept := ""
		if all[sink].Rest != "" {
			kept = ", kept in " + all[sink].Rest
		}
		var counts []string
		for _, column := range slices.Sorted(maps.Keys(all[sink].RestValues)) {
			counts = append(counts, fmt.Sprintf("%s (%d)", column, all[sink].RestValues[column]))
		}
		say(sink, "fields that no column takes"+kept, all[sink].UnusedFields)
		say(sink, "values that their column cannot hold"+kept, counts)
		say(sink, "columns that are always nil", all[sink].AlwaysNil)
	}
	if said {
		t.Line("")
	}
}

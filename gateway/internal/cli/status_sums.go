package cli

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/internal/api"
)

// reachText says from when on the log has all batches.
func reachText(reach *api.Reach) string {
	text := fmt.Sprintf("goes back %s, to %s", api.Age(reach.Seconds), timeText(&reach.Since))
	if reach.Whole {
		text += " (its start)"
	}
	return text
}

// leftOutNotes names the sinks whose mappings have left records out. A pipe and a narrow screen
// lack the table's columns for that.
func leftOutNotes(lanes []api.Lane) (notes []string) {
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
		notes = append(notes, fmt.Sprintf("sink %s: %d written and %d filtered out by its mapping since the sink last started", name, written[name], leftOut[name]))
	}
	return notes
}

// columnNotes names the fields without a column, the values in the rest column, and the columns
// without a value. All can be meant, so they are not among the problems.
func columnNotes(lanes []api.Lane) (notes []string) {
	all := api.ColumnsOf(lanes)
	say := func(sink, what string, names []string) {
		if len(names) > 0 {
			notes = append(notes, fmt.Sprintf("sink %s: %s: %s", sink, what, strings.Join(names, ", ")))
		}
	}
	for _, sink := range slices.Sorted(maps.Keys(all)) {
		kept := ""
		if all[sink].Rest != "" {
			kept = ", stored in " + all[sink].Rest
		}
		var counts []string
		for _, column := range slices.Sorted(maps.Keys(all[sink].RestValues)) {
			counts = append(counts, fmt.Sprintf("%s (%d)", column, all[sink].RestValues[column]))
		}
		say(sink, "fields not mapped to any column"+kept, all[sink].UnusedFields)
		say(sink, "values that do not fit their column"+kept, counts)
		say(sink, "columns that are always nil", all[sink].AlwaysNil)
	}
	return notes
}

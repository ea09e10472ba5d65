package statusview

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

func noteLines(t *terminal.Table, notes []string) {
	if len(notes) > 0 {
		t.Line("")
	}
	for _, note := range notes {
		t.Wrapped("", note)
	}
}

func adoptionLossLine(t *terminal.Table, s api.Status) {
	if len(s.GivenUp) > 0 {
		t.Wrapped("", "an adoption skipped or repeated records: run `forebay gaps list` for details")
	}
}

// leftOutNotes describes the sinks whose mappings have filtered records out. The notes are needed
// because the table omits these counts in a pipe and on a narrow screen.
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
		const format = "sink %s: %d written and %d filtered out by its mapping since the sink last started"
		notes = append(notes, fmt.Sprintf(format, name, written[name], leftOut[name]))
	}
	return notes
}

// columnNotes lists the fields that have no column, the values that did not fit their column, and
// the columns that never have a value. Each of these can be intentional, so they are not reported
// as problems.
func columnNotes(lanes []api.Lane) (notes []string) {
	all := api.ColumnsOf(lanes)
	add := func(sink, what string, names []string) {
		if len(names) > 0 {
			notes = append(notes, fmt.Sprintf("sink %s: %s: %s", sink, what, strings.Join(names, ", ")))
		}
	}
	for _, sink := range slices.Sorted(maps.Keys(all)) {
		storedIn := ""
		if all[sink].Rest != "" {
			storedIn = ", stored in " + all[sink].Rest
		}
		var counts []string
		for _, column := range slices.Sorted(maps.Keys(all[sink].RestValues)) {
			counts = append(counts, fmt.Sprintf("%s (%d)", column, all[sink].RestValues[column]))
		}
		add(sink, "fields not mapped to any column"+storedIn, all[sink].UnusedFields)
		add(sink, "values that do not fit their column"+storedIn, counts)
		add(sink, "columns that are always nil", all[sink].AlwaysNil)
	}
	return notes
}

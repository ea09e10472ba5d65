package cli

import (
	"fmt"
	"maps"
	"slices"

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
			if written[s.Name] += s.Counts.Written; s.Counts.LeftOut > 0 {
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

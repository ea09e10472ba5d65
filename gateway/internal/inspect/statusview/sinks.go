package statusview

import (
	"cmp"
	"fmt"
	"slices"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

// SinksTable shows each sink with its cursor in every lane. Unless allErrors is true, it omits the
// errors that the list of problems already shows.
func SinksTable(t *terminal.Table, lanes []api.Lane, allErrors bool) {
	type entry struct {
		api.Sink
		behind string
	}
	var entries []entry
	for _, l := range lanes {
		for _, s := range l.Sinks {
			entries = append(entries, entry{s, behindText(s, reportsBehind(l))})
		}
	}
	if len(lanes) > 1 {
		slices.SortStableFunc(entries, func(a, b entry) int { return cmp.Compare(a.Name, b.Name) })
	}
	g := &terminal.Grid{Columns: []terminal.Column{
		{Title: "SINK", Name: true},
		{Title: "NEXT BATCH"},
		{Title: "STATE"},
		{Title: "BEHIND", ScreenOnly: true, Drop: 5},
		{Title: "RETRIES", Drop: 1},
		{Title: "LAST SUCCESS", Drop: 2},
		{Title: "PARKED", Drop: 4},
		{Title: "DROPPED", Drop: 3},
		{Title: "LAST ERROR", Note: true},
	}}
	// The columns for dead letters are inserted at this index, and only if a sink has any.
	const letterColumns = 8
	hasLetters := slices.ContainsFunc(entries, func(s entry) bool { return s.Sent+s.Redriven > 0 })
	if hasLetters {
		g.Columns = slices.Insert(g.Columns, letterColumns,
			terminal.Column{Title: "SENT", Drop: 3}, terminal.Column{Title: "REDRIVEN", Drop: 1})
	}
	hasCounts := slices.ContainsFunc(entries, func(s entry) bool { return s.Counts != nil })
	if hasCounts {
		g.Columns = slices.Insert(g.Columns, len(g.Columns)-1,
			terminal.Column{Title: "WRITTEN", ScreenOnly: true, Drop: 3},
			terminal.Column{Title: "LEFT OUT", ScreenOnly: true, Drop: 3})
	}
	last := ""
	for _, s := range entries {
		cursor := display.BatchCell(t.Screen, s.Cursor)
		if len(lanes) > 1 {
			cursor.Full = cursor.Short
		}
		name := s.Name
		if name == last {
			name = " "
		}
		last = s.Name
		if !allErrors && errorIsAProblem(s.Sink) {
			s.LastError = ""
		}
		cells := []any{
			name, cursor, stateCell(t.Screen, sinkState(s.Sink)), s.behind, s.Retries,
			display.TimeCell(t.Screen, s.LastSuccess), s.Parked, s.Dropped,
		}
		if hasLetters {
			cells = append(cells, s.Sent, s.Redriven)
		}
		if hasMeaningfulCounts(s.Sink) {
			cells = append(cells, countText(s.Counts.Written, s.Counts.Partial), s.Counts.LeftOut)
		} else if hasCounts {
			cells = append(cells, "", "")
		}
		g.Row(append(cells, s.LastError)...)
	}
	g.NotesBelow = !allErrors
	t.Grid(g)
}

// errorIsAProblem reports whether the list of problems shows a sink's last error. It does so in all
// states except idle and paused.
func errorIsAProblem(s api.Sink) bool { return s.State != "idle" && s.State != "paused" }

// hasMeaningfulCounts is false until the lane's leader has delivered to the sink. A new leader counts
// from 0, which would suggest that the sink has never written anything.
func hasMeaningfulCounts(s api.Sink) bool { return s.Counts != nil && s.LastSuccess != nil }

// countText marks a count that may have restarted, such as "11+".
func countText(n int64, isPartial bool) string {
	if isPartial {
		return fmt.Sprint(n, "+")
	}
	return fmt.Sprint(n)
}

// reportsBehind is false if the lane is reported by a node of 0.2, whose status contains neither the
// batch interval nor how far a sink is behind.
func reportsBehind(l api.Lane) bool { return l.Batches.IntervalSeconds > 0 }

// behindText returns the number of batches that a sink has yet to receive, and the age of the
// oldest one. For a backfill, it counts offsets instead. It returns "" unless the node has
// reported these numbers.
func behindText(s api.Sink, reported bool) string {
	switch {
	case !reported || (s.Backfill != nil && s.Backfill.Starting):
		return ""
	case s.Backfill != nil:
		return display.Count(int(s.Backfill.Left), "offset")
	case s.Behind == 0:
		return "0"
	case s.GathersUntil != nil:
		return fmt.Sprint(s.Behind)
	}
	return fmt.Sprintf("%d, %s", s.Behind, api.Age(s.BehindSeconds))
}

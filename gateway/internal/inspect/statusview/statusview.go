// Package statusview renders the status of a gateway as the text that `forebay status` prints.
//
// [Scope.Narrow] selects the sinks, topics and problems to show, and the resulting [View] lays them
// out for a screen. A terminal gets a summary that fits on one screen and ends with the problems.
// A pipe gets the problems first, followed by every row and column. Scripts may match piped output,
// so its wording must not change.
//
// The package performs no I/O and keeps no state. The status may come from a node that runs an
// earlier or a later release, so missing fields and unknown states and codes must be tolerated.
package statusview

import (
	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

// Report returns a function that fills a table with the status, laid out for the screen.
func (v View) Report(screen terminal.Screen) func(*terminal.Table) { return v.layOut(screen).fill }

// Frame is like [View.Report], but for a status that is redrawn in place. A redraw truncates a frame
// that is too long for the screen, so such a frame starts with the problems to keep them visible.
func (v View) Frame(screen terminal.Screen) func(*terminal.Table) {
	l := v.layOut(screen)
	if screen.Fits(l.fill) {
		return l.fill
	}
	return l.problemsFirst
}

// ProblemsFrame returns a frame that shows only problems. It replaces [View.Frame] while the node
// does not respond.
func ProblemsFrame(problems []api.Finding) func(*terminal.Table) {
	return func(t *terminal.Table) {
		problemLines(t, problems)
		t.Line("")
	}
}

// layout holds the two parts of a status, whose order differs between a terminal and a pipe.
type layout struct {
	tables func(*terminal.Table)
	// problems is nil if there are none.
	problems func(*terminal.Table)
}

// layOut chooses between the summary and the full tables.
func (v View) layOut(screen terminal.Screen) layout {
	l := layout{tables: func(t *terminal.Table) { fullTables(t, v) }}
	switch {
	case !screen.Terminal:
		l.problems = func(t *terminal.Table) { problemLines(t, v.Problems) }
	case v.scope.All || v.scope.narrows():
		l.problems = func(t *terminal.Table) { scopedProblemLines(t, v) }
	default:
		summary := summarize(v.Status, screen)
		l = layout{tables: summary.tables, problems: summary.problemLines}
	}
	if len(v.Problems) == 0 {
		l.problems = nil
	}
	return l
}

// fill puts the problems where the reader looks first: next to the prompt on a terminal, and at the
// start of piped output.
func (l layout) fill(t *terminal.Table) {
	if !t.Screen.Terminal {
		l.problemsFirst(t)
		return
	}
	l.tables(t)
	if l.problems != nil {
		t.Line("")
		l.problems(t)
	}
}

func (l layout) problemsFirst(t *terminal.Table) {
	if l.problems != nil {
		l.problems(t)
		t.Line("")
	}
	l.tables(t)
}

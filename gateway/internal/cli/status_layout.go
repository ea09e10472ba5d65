package cli

import "forebay/internal/base/terminal"

// statusLayout is a status in two parts, which a terminal and a pipe get in different order.
type statusLayout struct {
	tables func(*terminal.Table)
	// problems is nil if there are none.
	problems func(*terminal.Table)
}

// layOut chooses between the summary and the full tables.
func layOut(s scopedStatus, on terminal.Screen) statusLayout {
	l := statusLayout{
		tables:   func(t *terminal.Table) { statusTables(t, s) },
		problems: func(t *terminal.Table) { problemLines(t, s.Problems) },
	}
	switch {
	case !on.Terminal:
	case s.scope.all || s.scope.narrows():
		l.problems = func(t *terminal.Table) { scopedProblemLines(t, s) }
	default:
		m := summarize(s.Status, on)
		l = statusLayout{m.tables, m.problemLines}
	}
	if len(s.Problems) == 0 {
		l.problems = nil
	}
	return l
}

// fill puts the problems where they are seen: next to the prompt, or at the head of a pipe.
func (l statusLayout) fill(t *terminal.Table) {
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

func (l statusLayout) problemsFirst(t *terminal.Table) {
	if l.problems != nil {
		l.problems(t)
		t.Line("")
	}
	l.tables(t)
}

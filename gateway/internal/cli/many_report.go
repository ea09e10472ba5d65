package cli

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/base/advice"
	"forebay/internal/base/terminal"
)

// sinkView says how much a report shows of the results for several sinks.
type sinkView struct {
	// names has the sinks that have a result. Only the first rows of them are shown in detail.
	names []string
	rows  int
	// isBrief is true if the full report does not fit on the screen.
	isBrief bool
	// namesOthers lists the names of the sinks that have no row.
	namesOthers bool
	// hasFailures and hasSkipped are true if some of the selected sinks have no result.
	hasFailures, hasSkipped bool
}

// moreLine accounts for the sinks that have no row.
func (v sinkView) moreLine(t *terminal.Table) {
	others := v.names[v.rows:]
	more := "and " + display.Count(len(others), "more sink")
	switch {
	case len(others) == 0:
		return
	case v.namesOthers:
		t.Wrapped("... ", more+": "+strings.Join(others, ", "))
	default:
		t.Wrapped("... ", more)
	}
}

// sinkNote is a message about one sink.
type sinkNote struct{ sink, text string }

// noteGroup is a message, with the other sinks that have a similar one.
type noteGroup struct {
	label string
	sinkNote
	others []string
}

// groupNotes merges the notes that differ only in the name of their sink and in numbers.
func groupNotes(label string, notes []sinkNote) (groups []noteGroup) {
	positions := map[string]int{}
	for _, note := range notes {
		ownName := regexp.MustCompile(`\b` + regexp.QuoteMeta(strings.ToValidUTF8(note.sink, "")) + `\b`)
		shape := numbered.ReplaceAllString(ownName.ReplaceAllString(note.text, "0"), "")
		i, isRepeat := positions[shape]
		if !isRepeat || groups[i].covers(note.sink) {
			positions[shape] = len(groups)
			groups = append(groups, noteGroup{label: label, sinkNote: note})
			continue
		}
		groups[i].others = append(groups[i].others, note.sink)
	}
	return groups
}

func (g noteGroup) covers(sink string) bool { return g.sink == sink || slices.Contains(g.others, sink) }

func (g noteGroup) lines(t *terminal.Table) {
	t.Wrapped(g.label, "sink "+g.sink+": "+strings.ReplaceAll(g.text, "\n", " "))
	if len(g.others) > 0 {
		t.Wrapped(strings.Repeat(" ", len(g.label)), "The same applies to "+advice.Names("sink", g.others)+".")
	}
}

// sinksReport prints the outcome of a command for several sinks: the results on stdout, and the failures,
// warnings and skipped sinks on stderr.
type sinksReport[R any] struct {
	command manySinks[R]
	results *sinkResults[R]
	// failure is the command's error, or "".
	failure string
	// isRepeatable is true if nothing was changed. Otherwise a message that is left out would be lost.
	isRepeatable bool

	view sinkView
	// notes are ordered by importance, and only the first shownNotes are printed.
	notes      []noteGroup
	shownNotes int
}

func (r *sinksReport[R]) print(p *program, c *cobra.Command) error {
	on := p.reportScreen(c)
	r.layOut(on)
	if err := r.command.output.writeOn(p.out, on, r.results, r.resultLines); err != nil {
		return err
	}
	_, _ = io.WriteString(p.err, terminal.Render(on, r.noteLines)) // as for every message on stderr
	if r.failure == "" {
		return nil
	}
	return &exitError{exitCode(r.results.firstFailure), errors.New(r.failure)}
}

// layOut shows everything if it can. Otherwise it divides the screen among the results and the notes.
func (r *sinksReport[R]) layOut(on terminal.Screen) {
	names := r.results.names
	r.view = sinkView{names: names, rows: len(names), hasFailures: len(r.results.Failed) > 0, hasSkipped: len(r.results.Skipped) > 0}
	r.collectNotes(func(label string, notes []sinkNote) (groups []noteGroup) {
		for _, note := range notes {
			groups = append(groups, noteGroup{label: label, sinkNote: note})
		}
		return groups
	})
	if r.command.showAll || r.command.output == outputJSON || on.Fits(r.allLines) {
		return
	}
	const few = 3
	r.view.isBrief, r.view.rows = true, min(len(names), 1)
	r.collectNotes(groupNotes)
	if r.isRepeatable {
		r.shownNotes = min(len(r.notes), 1)
	}
	on.Grow(&r.shownNotes, min(len(r.notes), few), r.allLines)
	on.Try(&r.view.namesOthers, r.allLines)
	on.Grow(&r.view.rows, min(len(names), few), r.allLines)
	on.Grow(&r.shownNotes, len(r.notes), r.allLines)
	on.Grow(&r.view.rows, len(names), r.allLines)
}

func (r *sinksReport[R]) collectNotes(group func(label string, notes []sinkNote) []noteGroup) {
	var failed, skipped []sinkNote
	for _, f := range r.results.Failed {
		failed = append(failed, sinkNote{f.Sink, f.Error})
	}
	for _, s := range r.results.Skipped {
		skipped = append(skipped, sinkNote{s.Sink, s.Reason})
	}
	r.notes = slices.Concat(group("forebay: ", failed), group("skipped: ", skipped), group("warning: ", r.results.warnings))
	r.shownNotes = len(r.notes)
}

func (r *sinksReport[R]) resultLines(t *terminal.Table) {
	codes := r.command.sinks.codes
	switch {
	case len(r.results.Sinks) > 0:
		r.command.lines(t, r.results.Sinks, r.view)
	case len(codes) > 0 && !r.view.hasFailures:
		t.Line("no sink has a problem with the code %s", strings.Join(codes, " or "))
	}
}

func (r *sinksReport[R]) noteLines(t *terminal.Table) {
	for _, g := range r.notes[:r.shownNotes] {
		g.lines(t)
	}
	if hidden := len(r.notes) - r.shownNotes; hidden > 0 {
		t.Wrapped("... ", fmt.Sprintf("and %s; to see them, append 2>&1 | less", display.Count(hidden, "more message")))
	}
}

// allLines is everything that appears on the terminal.
func (r *sinksReport[R]) allLines(t *terminal.Table) {
	r.resultLines(t)
	r.noteLines(t)
	if r.failure != "" {
		t.Line("forebay: %s", r.failure)
	}
}

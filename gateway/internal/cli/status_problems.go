package cli

import (
	"fmt"
	"slices"
	"strings"

	"forebay/internal/api"
	"forebay/internal/base/advice"
	"forebay/internal/base/terminal"
	"forebay/internal/notice"
)

const (
	// problemIndent is as wide as the label of a problem.
	problemIndent = "         "
	exampleIndent = problemIndent + "  "
)

// problemLines shows each problem by itself.
func problemLines(t *terminal.Table, problems []api.Finding) {
	for _, f := range problems {
		t.Wrapped(severityLabel(f.Severity), withCode(f.Text, f.Code))
		helpLine(t, problemIndent, f.Help)
	}
}

func severityLabel(s notice.Severity) string {
	return fmt.Sprintf("%-8s ", strings.ToUpper(terminal.Plain(string(s))))
}

// withCode puts the code last, because scripts may match the beginning of a problem's line.
func withCode(text string, code notice.Code) string { return text + " [" + string(code) + "]" }

func helpLine(t *terminal.Table, indent, help string) {
	if help != "" {
		t.Wrapped(indent, help)
	}
}

// scopedProblemLines shows the problems on a terminal if a flag has replaced the summary.
func scopedProblemLines(t *terminal.Table, s scopedStatus) {
	for _, g := range s.ProblemGroups() {
		// A group's command would also act on sinks outside the scope.
		isNamed := s.scope.names(g.Examples[0].Finding)
		isAskedFor := len(s.scope.codes) > 0
		switch {
		case isNamed, isAskedFor && g.Listing != "":
			problemLines(t, slices.DeleteFunc(slices.Clone(s.Problems), func(f api.Finding) bool { return f.Code != g.Code }))
		case isAskedFor, s.scope.all:
			groupLines(t, g, len(g.Examples), inFull)
		default:
			groupLines(t, g, fewRows, briefly)
		}
	}
}

// detail says whether an example has its own next step and the names of all that share its error.
type detail bool

const briefly, inFull detail = false, true

// groupLines shows a group with its first examples, and the next step for all of its problems.
func groupLines(t *terminal.Table, g api.ProblemGroup, examples int, how detail) {
	if g.Count == 1 {
		problemLines(t, []api.Finding{g.Examples[0].Finding})
		return
	}
	t.Wrapped(severityLabel(g.Severity), withCode(g.Heading, g.Code))
	hidden := g.Count
	for _, example := range g.Examples[:min(examples, len(g.Examples))] {
		exampleLines(t, example, how)
		hidden -= 1 + len(example.Others)
	}
	switch {
	case hidden == g.Count:
		t.Wrapped(problemIndent, fmt.Sprintf("... messages not shown (--code %s)", g.Code))
	case hidden > 0:
		t.Wrapped(problemIndent, fmt.Sprintf("... %d more with other messages (--code %s)", hidden, g.Code))
	}
	helpLine(t, problemIndent, strings.TrimSpace(g.Help+" "+g.Listing))
}

func exampleLines(t *terminal.Table, example api.ProblemExample, how detail) {
	t.Wrapped(problemIndent+"- ", example.Text)
	if how == inFull {
		helpLine(t, exampleIndent, example.Help)
	}
	if len(example.Others) == 0 {
		return
	}
	noun := "receiver"
	if example.OfSink() {
		noun = "sink"
	}
	names := advice.Names(noun, example.Others)
	if how == inFull && len(example.Others) > 1 {
		names = noun + "s " + strings.Join(example.Others, ", ")
	}
	t.Wrapped(exampleIndent, "Also affects "+names+".")
}

// otherGroupsLine counts the problems that have no room, and names their first codes.
func otherGroupsLine(t *terminal.Table, groups []api.ProblemGroup) {
	if len(groups) == 0 {
		return
	}
	var codes []notice.Code
	errs, warnings := 0, 0
	for _, g := range groups {
		codes = append(codes, g.Code)
		if g.Severity == notice.Warning {
			warnings += g.Count
		} else {
			errs += g.Count
		}
	}
	var counts []string
	if errs > 0 {
		counts = append(counts, count(errs, "more error"))
	}
	if warnings > 0 {
		counts = append(counts, count(warnings, "more warning"))
	}
	t.Wrapped("", fmt.Sprintf("... %s %s (--code CODE, --all)", strings.Join(counts, " and "), codesText(codes)))
}

// codesText lists the first codes in brackets, and counts the others.
func codesText(codes []notice.Code) string {
	const most = 4
	var words []string
	for _, code := range codes[:min(len(codes), most)] {
		words = append(words, string(code))
	}
	text := strings.Join(words, ", ")
	if len(codes) > most {
		text += " and " + count(len(codes)-most, "more code")
	}
	return "[" + text + "]"
}

// acknowledgedLine counts the acknowledged warnings, which are sorted by code.
func acknowledgedLine(t *terminal.Table, warnings []api.Finding) {
	var codes []notice.Code
	for _, f := range warnings {
		codes = append(codes, f.Code)
	}
	if len(codes) > 0 {
		t.Wrapped("", fmt.Sprintf("acknowledged: %s %s (--all)", count(len(warnings), "warning"), codesText(slices.Compact(codes))))
	}
}

// acknowledgedNotes has no severity labels, so that no script takes the warnings for problems.
func acknowledgedNotes(warnings []api.Finding) (notes []string) {
	for _, f := range warnings {
		notes = append(notes, strings.TrimSpace("acknowledged: "+withCode(f.Text, f.Code)+" "+f.Help))
	}
	return notes
}

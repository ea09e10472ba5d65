package statusview

import (
	"fmt"
	"slices"
	"strings"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/api"
	"forebay/internal/base/advice"
	"forebay/internal/base/terminal"
	"forebay/internal/notice"
)

const (
	// problemIndent is as wide as the label that shows a problem's severity.
	problemIndent = "         "
	exampleIndent = problemIndent + "  "
)

// problemLines shows each problem separately, followed by its resolution.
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

// scopedProblemLines shows the problems on a terminal when the scope has replaced the summary.
func scopedProblemLines(t *terminal.Table, v View) {
	for _, g := range v.ProblemGroups() {
		// Problems that are selected by name are listed separately, because the command that
		// resolves the whole group would also act on sinks outside the scope.
		selectedByName := v.scope.namesSubjectOf(g.Examples[0].Finding)
		selectedByCode := len(v.scope.Codes) > 0
		switch {
		case selectedByName || (selectedByCode && g.Listing != ""):
			hasOtherCode := func(f api.Finding) bool { return f.Code != g.Code }
			problemLines(t, slices.DeleteFunc(slices.Clone(v.Problems), hasOtherCode))
		case selectedByCode || v.scope.All:
			groupLines(t, g, len(g.Examples), inFull)
		default:
			groupLines(t, g, fewRows, briefly)
		}
	}
}

// detail selects how much is shown of each example in a group. In full, an example has its own
// resolution, and names every sink or receiver that has the same error.
type detail bool

const (
	briefly detail = false
	inFull  detail = true
)

// groupLines shows a group of problems with its first examples, followed by the resolution for the
// whole group.
func groupLines(t *terminal.Table, g api.ProblemGroup, examples int, level detail) {
	if g.Count == 1 {
		problemLines(t, []api.Finding{g.Examples[0].Finding})
		return
	}
	t.Wrapped(severityLabel(g.Severity), withCode(g.Heading, g.Code))
	hidden := g.Count
	for _, example := range g.Examples[:min(examples, len(g.Examples))] {
		exampleLines(t, example, level)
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

func exampleLines(t *terminal.Table, example api.ProblemExample, level detail) {
	t.Wrapped(problemIndent+"- ", example.Text)
	if level == inFull {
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
	if level == inFull && len(example.Others) > 1 {
		names = noun + "s " + strings.Join(example.Others, ", ")
	}
	t.Wrapped(exampleIndent, "Also affects "+names+".")
}

// otherGroupsLine counts the problems that do not fit on the screen, and lists their first codes.
func otherGroupsLine(t *terminal.Table, groups []api.ProblemGroup) {
	if len(groups) == 0 {
		return
	}
	var codes []notice.Code
	var errs, warnings int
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
		counts = append(counts, display.Count(errs, "more error"))
	}
	if warnings > 0 {
		counts = append(counts, display.Count(warnings, "more warning"))
	}
	t.Wrapped("", fmt.Sprintf("... %s %s (--code CODE, --all)", strings.Join(counts, " and "), codesText(codes)))
}

// codesText lists the first codes in brackets, and counts the others.
func codesText(codes []notice.Code) string {
	const maxCodes = 4
	var words []string
	for _, code := range codes[:min(len(codes), maxCodes)] {
		words = append(words, string(code))
	}
	text := strings.Join(words, ", ")
	if len(codes) > maxCodes {
		text += " and " + display.Count(len(codes)-maxCodes, "more code")
	}
	return "[" + text + "]"
}

// acknowledgedLine counts the acknowledged warnings, which must be sorted by code.
func acknowledgedLine(t *terminal.Table, warnings []api.Finding) {
	var codes []notice.Code
	for _, f := range warnings {
		codes = append(codes, f.Code)
	}
	if len(codes) > 0 {
		total := display.Count(len(warnings), "warning")
		t.Wrapped("", fmt.Sprintf("acknowledged: %s %s (--all)", total, codesText(slices.Compact(codes))))
	}
}

// acknowledgedNotes describes each acknowledged warning. The notes have no severity label, so that
// a script does not mistake them for problems.
func acknowledgedNotes(warnings []api.Finding) (notes []string) {
	for _, f := range warnings {
		notes = append(notes, strings.TrimSpace("acknowledged: "+withCode(f.Text, f.Code)+" "+f.Help))
	}
	return notes
}

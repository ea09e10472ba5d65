package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/api"
	"forebay/internal/base/advice"
	"forebay/internal/base/terminal"
	"forebay/internal/notice"
)

// problemIndent is as wide as the label of a problem.
const problemIndent = "         "

func problemLines(t *terminal.Table, problems []api.Finding) {
	for _, f := range problems {
		findingLines(t, f)
	}
}

func findingLines(t *terminal.Table, f api.Finding) {
	t.Wrapped(fmt.Sprintf("%-8s ", strings.ToUpper(terminal.Plain(string(f.Severity)))), f.Text)
	if f.Help != "" {
		t.Wrapped(problemIndent, f.Help)
	}
}

// problemGroup is a problem, with the other sinks or receivers that have the same error.
type problemGroup struct {
	api.Finding
	others []string
	// earlier counts the groups of the same kind before this one.
	earlier int
}

// noun returns the word for the group's subjects.
func (g problemGroup) noun() string {
	if g.OfSink() {
		return "sink"
	}
	return "receiver"
}

// groupProblems lists each error once, however many sinks or receivers it affects.
func groupProblems(problems []api.Finding) []problemGroup {
	var groups []problemGroup
	ofKind := map[string]int{}
	for _, f := range problems {
		if i := slices.IndexFunc(groups, func(g problemGroup) bool { return g.SameError(f) }); i >= 0 {
			groups[i].others = append(groups[i].others, f.Subject)
			continue
		}
		groups = append(groups, problemGroup{Finding: f, earlier: ofKind[f.Kind]})
		ofKind[f.Kind]++
	}
	return groups
}

// groupLines shows some of the groups, worst first, and counts the others. Each kind gets its turn
// before any gets a second, so that thirty failing sinks do not hide a node that is away.
func groupLines(t *terminal.Table, groups []problemGroup, shown int) {
	turns := make([]int, len(groups))
	for i := range turns {
		turns[i] = i
	}
	slices.SortStableFunc(turns, func(a, b int) int { return cmp.Compare(groups[a].earlier, groups[b].earlier) })
	errs, warnings := 0, 0
	for i, g := range groups {
		switch {
		case slices.Contains(turns[:shown], i):
			findingLines(t, g.Finding)
			if len(g.others) > 0 {
				t.Wrapped(problemIndent, "The same error affects "+advice.Names(g.noun(), g.others)+" (--all).")
			}
		case g.Severity == notice.Warning:
			warnings += 1 + len(g.others)
		default:
			errs += 1 + len(g.others)
		}
	}
	var counts []string
	if errs > 0 {
		counts = append(counts, count(errs, "more error"))
	}
	if warnings > 0 {
		counts = append(counts, count(warnings, "more warning"))
	}
	if len(counts) > 0 {
		t.Wrapped("", "... "+strings.Join(counts, " and ")+" (--all)")
	}
}

package api

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/base/hint"
	"forebay/internal/notice"
)

// ProblemGroup summarizes the problems that have one code, for the terminal and the web UI. A group
// of one problem is shown as its only example.
type ProblemGroup struct {
	Code     notice.Code     `json:"code"`
	Severity notice.Severity `json:"severity"`
	// Heading is the code's title, followed by the number of problems or affected sinks.
	Heading string `json:"heading"`
	// Count is the number of problems.
	Count int `json:"count"`
	// Examples has an entry for each distinct error, the most frequent first.
	Examples []ProblemExample `json:"examples"`
	// Help is the next step for all of the problems. It is omitted if each example has its own.
	Help string `json:"help,omitempty"`
	// Listing names the command that lists the problems. It is omitted if Help names a command.
	Listing string `json:"listing,omitempty"`
}

// ProblemExample is a problem that stands for all problems of its group that have the same error.
type ProblemExample struct {
	Finding
	// Others lists the subjects of those other problems.
	Others []string `json:"others,omitempty"`
}

func (e ProblemExample) covers(subject string) bool {
	return e.Subject == subject || slices.Contains(e.Others, subject)
}

// ProblemGroups groups the problems by their code, worst first.
func (s Status) ProblemGroups() []ProblemGroup {
	problems := slices.Clone(s.Problems)
	// The status orders sinks by their lag, so the examples would change with each refresh.
	slices.SortStableFunc(problems, func(a, b Finding) int { return cmp.Compare(a.Subject, b.Subject) })
	sortFindings(problems)
	var codes []notice.Code
	byCode := map[notice.Code][]Finding{}
	for _, f := range problems {
		if byCode[f.Code] == nil {
			codes = append(codes, f.Code)
		}
		byCode[f.Code] = append(byCode[f.Code], f)
	}
	groups := []ProblemGroup{}
	for _, code := range codes {
		groups = append(groups, s.groupOf(byCode[code]))
	}
	return groups
}

func (s Status) groupOf(problems []Finding) ProblemGroup {
	first := problems[0]
	g := ProblemGroup{
		Code: first.Code, Severity: first.Severity, Count: len(problems),
		Heading: first.Code.Title() + ": " + extentOf(problems), Examples: examplesOf(problems),
	}
	if g.Count == 1 {
		return g
	}
	g.Help = s.helpForAll(problems)
	if g.Help != "" {
		for i := range g.Examples {
			g.Examples[i].Help = ""
		}
	}
	if !hint.NamesCommand(g.Help) {
		g.Listing = "Run " + hint.Command("status --code", []string{string(g.Code)}) + " to list each one with its next step."
	}
	return g
}

// extentOf counts the problems of one code, as in "60 sinks" or "12 problems in 3 sinks".
func extentOf(problems []Finding) string {
	subjects := map[string]bool{}
	for _, f := range problems {
		subjects[f.Subject] = true
	}
	counted := func(n int, noun string) string { return fmt.Sprintf("%d %s", n, plural(n, noun, noun+"s")) }
	switch first := problems[0]; {
	case first.OfTopic() && len(subjects) >= maxTopics: // the diagnosis leaves out further topics
		return "at least " + counted(len(subjects), "topic")
	case !first.OfSink():
		return counted(len(problems), "problem")
	case len(subjects) < len(problems):
		return counted(len(problems), "problem") + " in " + counted(len(subjects), "sink")
	}
	return counted(len(subjects), "sink")
}

func examplesOf(problems []Finding) (examples []ProblemExample) {
	positions := map[string]int{}
	for _, f := range problems {
		key := cmp.Or(f.errorRoot(), f.textWithoutSubject())
		i, isRepeat := positions[key]
		if isRepeat && !examples[i].covers(f.Subject) {
			examples[i].Others = append(examples[i].Others, f.Subject)
			continue
		}
		positions[key] = len(examples)
		examples = append(examples, ProblemExample{Finding: f})
	}
	slices.SortStableFunc(examples, func(a, b ProblemExample) int { return cmp.Compare(len(b.Others), len(a.Others)) })
	return examples
}

// textWithoutSubject is equal only for sinks whose messages differ in nothing but their names.
func (f Finding) textWithoutSubject() string {
	if !f.OfSink() {
		return f.Subject + " " + f.Text
	}
	return strings.Replace(f.Text, " "+f.Subject, "", 1)
}

// helpForAll returns a next step that applies to all problems of one code, or "" if there is none.
func (s Status) helpForAll(problems []Finding) string {
	first := problems[0]
	// A problem has no help if its message names a special command, such as one with --accept-missing.
	needsOwnStep := func(f Finding) bool { return f.Help == "" || s.IsInRewind(f.Subject) }
	if help := resolutionOf(first.Code); help != "" && !slices.ContainsFunc(problems, needsOwnStep) {
		return help
	}
	if slices.ContainsFunc(problems, func(f Finding) bool { return f.Help != first.Help }) {
		return ""
	}
	return first.Help
}

// resolutionOf returns "" unless one command resolves a code for any number of sinks. A redrive does
// not resolve sinkParked, because it leaves a record parked if a later one has changed a part of its row.
func resolutionOf(code notice.Code) string {
	resume := "`forebay sinks resume --code " + string(code) + "`"
	switch code {
	case notice.SinkFailed:
		return "Fix the cause, then run " + resume + "."
	case notice.SinkBlocked:
		return "Fix the destinations or the mappings, then run " + resume + "."
	case notice.SinkFailing:
		return "The sinks retry automatically. To retry immediately, run " + resume + "."
	case notice.SinkPaused:
		return "Run " + resume + " to resume delivery."
	case notice.SinkDetached:
		return "Run " + resume + " to backfill the sinks from Kafka."
	}
	return ""
}

// IsInRewind reports whether a sink's rewind or repair is waiting for the operator. Such a sink must
// not be resumed along with others, because its destination or its mapping may not be ready.
func (s Status) IsInRewind(sink string) bool {
	waits := func(one Sink) bool {
		return one.Name == sink && one.Rewind != nil && (one.Rewind.State != RewindResumed || one.Rewind.Next != "")
	}
	return slices.ContainsFunc(s.Lanes, func(l Lane) bool { return slices.ContainsFunc(l.Sinks, waits) })
}

package statusview

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
	"forebay/internal/notice"
)

// ErrUnknownCode is returned by [Scope.Narrow] for a code that neither this release nor the node
// knows.
var ErrUnknownCode = errors.New("unknown code")

// Scope selects how much of a status is shown. The zero value selects everything, and lets a
// terminal show a summary.
type Scope struct {
	// All shows the full tables even on a terminal.
	All bool
	// Sinks, Topics and Codes each restrict the status to the listed names, unless they are empty.
	Sinks, Topics, Codes []string
}

func (s Scope) narrows() bool { return len(s.Sinks)+len(s.Topics)+len(s.Codes) > 0 }

// namesSubjectOf reports whether the scope lists the sink or topic that a problem is about.
func (s Scope) namesSubjectOf(problem api.Finding) bool {
	namesSink := problem.OfSink() && slices.Contains(s.Sinks, problem.Subject)
	namesTopic := problem.OfTopic() && slices.Contains(s.Topics, problem.Subject)
	return namesSink || namesTopic
}

func (s Scope) includes(problem api.Finding) bool {
	switch {
	case len(s.Codes) > 0 && !slices.Contains(s.Codes, string(problem.Code)):
		return false
	case problem.OfSink():
		return len(s.Sinks) == 0 || s.namesSubjectOf(problem)
	case problem.OfTopic():
		return len(s.Topics) == 0 || s.namesSubjectOf(problem)
	}
	return true
}

// Narrow removes the sinks, topics and problems that are outside the scope.
//
// It rejects the name of an unknown sink or topic, unless one of the status's errors could explain
// why the name is missing. For example, a lane that has no leader or cannot reach Kafka knows no
// partitions.
func (s Scope) Narrow(status api.Status) (View, error) {
	v := View{Status: status, scope: s, allLanes: status.Lanes}
	if !s.narrows() {
		return v, nil
	}
	if err := s.checkCodes(v.findings()); err != nil {
		return v, err
	}
	v.Lanes = slices.Clone(status.Lanes)
	v.dropOtherTopics()
	v.dropOtherProblems()
	v.dropOtherSinks()
	v.unknown = s.unknownIn(status.Lanes)
	if len(v.unknown) > 0 && !slices.ContainsFunc(status.Problems, mayHideNames) {
		missing := strings.Join(v.unknown, " and no ")
		return v, fmt.Errorf("found no %s: run `forebay status --all` to list all sinks and topics", missing)
	}
	return v, nil
}

// checkCodes rejects a misspelled code, because --check would always pass with it. The node may run
// a later release, so every code that the node reports is valid.
func (s Scope) checkCodes(reported []api.Finding) error {
	known := notice.Codes()
	for _, problem := range reported {
		known = append(known, problem.Code)
	}
	for _, code := range s.Codes {
		if !slices.Contains(known, notice.Code(code)) {
			return fmt.Errorf("%w %q: `forebay status` shows the code of each problem in brackets",
				ErrUnknownCode, code)
		}
	}
	return nil
}

// unknownIn describes each sink and topic of the scope that none of the lanes has.
func (s Scope) unknownIn(lanes []api.Lane) []string {
	var sinks, topics []string
	for _, l := range lanes {
		for _, sink := range l.Sinks {
			sinks = append(sinks, sink.Name)
		}
		for _, p := range l.Partitions {
			topics = append(topics, p.Topic)
		}
	}
	return slices.Concat(unknownNames("sink", s.Sinks, sinks), unknownNames("topic", s.Topics, topics))
}

func unknownNames(noun string, requested, known []string) (unknown []string) {
	for _, name := range requested {
		if !slices.Contains(known, name) {
			unknown = append(unknown, fmt.Sprintf("%s %q", noun, name))
		}
	}
	return unknown
}

// mayHideNames reports whether a problem could keep a sink or a topic out of the status.
func mayHideNames(problem api.Finding) bool {
	return problem.Severity == notice.Error && !problem.OfSink() && !problem.OfTopic()
}

// View is the part of a status that is within a [Scope].
type View struct {
	api.Status
	scope Scope
	// allLanes has the lanes with all their sinks and partitions, including those outside the scope.
	allLanes []api.Lane
	// otherProblems counts the problems outside the scope.
	otherProblems int
	// unknown describes the sinks and topics that the scope lists but the status lacks.
	unknown []string
}

// findings returns the problems, followed by the acknowledged warnings.
func (v View) findings() []api.Finding { return slices.Concat(v.Problems, v.Acknowledged) }

func (v View) showsSinks() bool { return v.showsTable(v.scope.Sinks, api.Finding.OfSink) }

func (v View) showsTopics() bool { return v.showsTable(v.scope.Topics, api.Finding.OfTopic) }

func (v View) showsTable(requested []string, concernsTable func(api.Finding) bool) bool {
	selectedByCode := len(v.scope.Codes) > 0 && slices.ContainsFunc(v.findings(), concernsTable)
	return len(requested) > 0 || !v.scope.narrows() || selectedByCode
}

func (v *View) dropOtherTopics() {
	if len(v.scope.Topics) == 0 {
		return
	}
	isOther := func(p api.Partition) bool { return !slices.Contains(v.scope.Topics, p.Topic) }
	for i, l := range v.Lanes {
		v.Lanes[i].Partitions = slices.DeleteFunc(slices.Clone(l.Partitions), isOther)
	}
}

// dropOtherProblems must run after dropOtherTopics. A node lists the problems of only its first few
// topics, so the problems of the selected topics are derived again from their partitions.
func (v *View) dropOtherProblems() {
	total := len(v.Problems)
	v.KeepProblems(v.scope.includes)
	v.otherProblems = total - len(v.Problems)
	if len(v.scope.Topics) > 0 {
		v.Problems = api.WithAllPartitionProblems(v.Status)
		v.KeepProblems(v.scope.includes)
	}
}

// dropOtherSinks keeps the sinks that the scope lists. If the scope lists codes but no sinks, it
// keeps the sinks that have one of the remaining problems, so it must run after dropOtherProblems.
func (v *View) dropOtherSinks() {
	kept := v.scope.Sinks
	if len(kept) == 0 {
		if len(v.scope.Codes) == 0 {
			return
		}
		kept = SinksOf(v.findings())
	}
	isOther := func(sink api.Sink) bool { return !slices.Contains(kept, sink.Name) }
	for i, l := range v.Lanes {
		v.Lanes[i].Sinks = slices.DeleteFunc(slices.Clone(l.Sinks), isOther)
	}
}

// SinksOf returns the sorted names of the sinks that have one of the problems.
func SinksOf(problems []api.Finding) (names []string) {
	for _, f := range problems {
		if f.OfSink() {
			names = append(names, f.Subject)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// scopeLines lists the names that were not found, and counts the problems outside the scope.
func scopeLines(t *terminal.Table, v View) {
	for _, name := range v.unknown {
		t.Wrapped("", "no "+name+" is currently known")
	}
	if v.otherProblems == 0 {
		return
	}
	other := "sinks or topics"
	if len(v.scope.Codes) > 0 {
		other = "codes, sinks or topics"
	}
	problems := display.Count(v.otherProblems, "problem")
	t.Wrapped("", fmt.Sprintf("... %s with other %s (see `forebay status`)", problems, other))
}

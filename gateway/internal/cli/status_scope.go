package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"forebay/internal/api"
	"forebay/internal/base/terminal"
	"forebay/internal/notice"
)

// statusScope holds the flags that choose how much a status shows.
type statusScope struct {
	all                  bool
	sinks, topics, codes []string
}

func (f *statusScope) register(c *cobra.Command) {
	c.Flags().BoolVar(&f.all, "all", false, "show every lane, sink, partition and problem, even on a terminal")
	c.Flags().StringSliceVar(&f.sinks, "sink", nil, "show only the sink with this `NAME`, in every lane; can be repeated")
	c.Flags().StringSliceVar(&f.topics, "topic", nil, "show only the topic with this `NAME`, with all of its partitions; can be repeated")
	c.Flags().StringSliceVar(&f.codes, "code", nil, "show only the problems with this `CODE`, and the sinks that have them; can be repeated")
	completeCodes(c, notice.Codes())
}

func completeCodes(c *cobra.Command, codes []notice.Code) {
	var choices []string
	for _, code := range codes {
		choices = append(choices, cobra.CompletionWithDesc(string(code), code.Title()))
	}
	_ = c.RegisterFlagCompletionFunc("code", cobra.FixedCompletions(choices, cobra.ShellCompDirectiveNoFileComp))
}

func (f *statusScope) narrows() bool { return len(f.sinks)+len(f.topics)+len(f.codes) > 0 }

// names tells whether --sink or --topic asks for the subject of a problem.
func (f *statusScope) names(problem api.Finding) bool {
	return (problem.OfSink() && slices.Contains(f.sinks, problem.Subject)) || (problem.OfTopic() && slices.Contains(f.topics, problem.Subject))
}

// scopedStatus is a status within a scope.
type scopedStatus struct {
	api.Status
	scope statusScope
	// whole has the lanes with all their sinks and partitions.
	whole []api.Lane
	// otherProblems counts those outside the scope.
	otherProblems int
	// unknown names what the scope asks for and the status lacks.
	unknown []string
}

// findings returns the problems, followed by the acknowledged warnings.
func (s scopedStatus) findings() []api.Finding { return slices.Concat(s.Problems, s.Acknowledged) }

func (s scopedStatus) showsSinks() bool { return s.showsTable(s.scope.sinks, api.Finding.OfSink) }

func (s scopedStatus) showsTopics() bool { return s.showsTable(s.scope.topics, api.Finding.OfTopic) }

func (s scopedStatus) showsTable(asked []string, concernsTable func(api.Finding) bool) bool {
	selectedByCode := len(s.scope.codes) > 0 && slices.ContainsFunc(s.findings(), concernsTable)
	return len(asked) > 0 || !s.scope.narrows() || selectedByCode
}

// narrow drops the other sinks, topics and codes. It refuses an unknown name, unless an error may be
// the reason: a lane without a leader, or without Kafka, knows no partitions.
func (f *statusScope) narrow(s api.Status) (scopedStatus, error) {
	scoped := scopedStatus{Status: s, scope: *f, whole: s.Lanes}
	if !f.narrows() {
		return scoped, nil
	}
	if err := f.checkCodes(scoped.findings()); err != nil {
		return scoped, err
	}
	scoped.Lanes = slices.Clone(s.Lanes)
	var sinks, topics []string
	for i := range scoped.Lanes {
		l := &scoped.Lanes[i]
		for _, sink := range l.Sinks {
			sinks = append(sinks, sink.Name)
		}
		for _, q := range l.Partitions {
			topics = append(topics, q.Topic)
		}
		if len(f.topics) > 0 {
			l.Partitions = slices.DeleteFunc(slices.Clone(l.Partitions), func(q api.Partition) bool { return !slices.Contains(f.topics, q.Topic) })
		}
	}
	scoped.KeepProblems(f.includes)
	scoped.otherProblems = len(s.Problems) - len(scoped.Problems)
	if len(f.topics) > 0 {
		scoped.Problems = api.WithAllPartitionProblems(scoped.Status)
		scoped.KeepProblems(f.includes)
	}
	scoped.dropOtherSinks()
	scoped.unknown = slices.Concat(unknownNames("sink", f.sinks, sinks), unknownNames("topic", f.topics, topics))
	if len(scoped.unknown) > 0 && !slices.ContainsFunc(s.Problems, hidesNames) {
		return scoped, fmt.Errorf("found no %s: run `forebay status --all` to list all sinks and topics", strings.Join(scoped.unknown, " and no "))
	}
	return scoped, nil
}

// checkCodes refuses a misspelled code, with which --check would always pass. The node may run a
// later release, so any code that it reports is valid.
func (f *statusScope) checkCodes(reported []api.Finding) error {
	known := notice.Codes()
	for _, problem := range reported {
		known = append(known, problem.Code)
	}
	for _, code := range f.codes {
		if !slices.Contains(known, notice.Code(code)) {
			return usageError{fmt.Errorf("unknown code %q: `forebay status` shows the code of each problem in brackets", code)}
		}
	}
	return nil
}

func (f *statusScope) includes(problem api.Finding) bool {
	switch {
	case len(f.codes) > 0 && !slices.Contains(f.codes, string(problem.Code)):
		return false
	case problem.OfSink():
		return len(f.sinks) == 0 || f.names(problem)
	case problem.OfTopic():
		return len(f.topics) == 0 || f.names(problem)
	}
	return true
}

// dropOtherSinks keeps the sinks that --sink names, or else those that have a problem that --code selects.
func (s *scopedStatus) dropOtherSinks() {
	kept := s.scope.sinks
	if len(kept) == 0 {
		if len(s.scope.codes) == 0 {
			return
		}
		kept = sinksOf(s.findings())
	}
	for i, l := range s.Lanes {
		s.Lanes[i].Sinks = slices.DeleteFunc(slices.Clone(l.Sinks), func(sink api.Sink) bool { return !slices.Contains(kept, sink.Name) })
	}
}

// sinksOf returns the sinks that have one of the problems, sorted by name.
func sinksOf(problems []api.Finding) (names []string) {
	for _, f := range problems {
		if f.OfSink() {
			names = append(names, f.Subject)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// hidesNames tells whether a problem may keep a sink or a topic out of the status.
func hidesNames(problem api.Finding) bool {
	return problem.Severity == notice.Error && !problem.OfSink() && !problem.OfTopic()
}

func unknownNames(noun string, asked, known []string) (unknown []string) {
	for _, name := range asked {
		if !slices.Contains(known, name) {
			unknown = append(unknown, fmt.Sprintf("%s %q", noun, name))
		}
	}
	return unknown
}

// scopeLines says what the scope has not found, and what it leaves out.
func scopeLines(t *terminal.Table, s scopedStatus) {
	for _, name := range s.unknown {
		t.Wrapped("", "no "+name+" is currently known")
	}
	if s.otherProblems == 0 {
		return
	}
	other := "sinks or topics"
	if len(s.scope.codes) > 0 {
		other = "codes, sinks or topics"
	}
	t.Wrapped("", fmt.Sprintf("... %s with other %s (see `forebay status`)", count(s.otherProblems, "problem"), other))
}

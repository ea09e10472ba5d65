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
	all           bool
	sinks, topics []string
}

func (f *statusScope) register(c *cobra.Command) {
	c.Flags().BoolVar(&f.all, "all", false, "show every lane, sink, partition and problem, even on a terminal")
	c.Flags().StringSliceVar(&f.sinks, "sink", nil, "show only the sink with this `NAME`, in every lane; can be repeated")
	c.Flags().StringSliceVar(&f.topics, "topic", nil, "show only the topic with this `NAME`, with all of its partitions; can be repeated")
}

func (f *statusScope) narrows() bool { return len(f.sinks)+len(f.topics) > 0 }

func (f *statusScope) showsSinks() bool { return len(f.sinks) > 0 || !f.narrows() }

func (f *statusScope) showsTopics() bool { return len(f.topics) > 0 || !f.narrows() }

// scopedStatus is a status within a scope.
type scopedStatus struct {
	api.Status
	scope statusScope
	// whole has the lanes with all their sinks and partitions.
	whole []api.Lane
	// otherProblems counts those of the sinks and topics outside the scope.
	otherProblems int
	// unknown names what the scope asks for and the status lacks.
	unknown []string
}

// narrow drops the other sinks and topics, with their problems. It refuses an unknown name, unless
// an error may be the reason: a lane without a leader, or without Kafka, knows no partitions.
func (f *statusScope) narrow(s api.Status) (scopedStatus, error) {
	scoped := scopedStatus{Status: s, scope: *f, whole: s.Lanes}
	if !f.narrows() {
		return scoped, nil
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
		if len(f.sinks) > 0 {
			l.Sinks = slices.DeleteFunc(slices.Clone(l.Sinks), func(s api.Sink) bool { return !slices.Contains(f.sinks, s.Name) })
		}
		if len(f.topics) > 0 {
			l.Partitions = slices.DeleteFunc(slices.Clone(l.Partitions), func(q api.Partition) bool { return !slices.Contains(f.topics, q.Topic) })
		}
	}
	scoped.Problems = slices.DeleteFunc(slices.Clone(s.Problems), f.excludes)
	scoped.otherProblems = len(s.Problems) - len(scoped.Problems)
	if len(f.topics) > 0 {
		scoped.Problems = api.WithAllPartitionProblems(scoped.Status)
	}
	scoped.unknown = slices.Concat(unknownNames("sink", f.sinks, sinks), unknownNames("topic", f.topics, topics))
	if len(scoped.unknown) > 0 && !slices.ContainsFunc(scoped.Problems, hidesNames) {
		return scoped, fmt.Errorf("found no %s: run `forebay status --all` to list all sinks and topics", strings.Join(scoped.unknown, " and no "))
	}
	return scoped, nil
}

func (f *statusScope) excludes(problem api.Finding) bool {
	switch {
	case problem.OfSink():
		return len(f.sinks) > 0 && !slices.Contains(f.sinks, problem.Subject)
	case problem.OfTopic():
		return len(f.topics) > 0 && !slices.Contains(f.topics, problem.Subject)
	}
	return false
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
	if s.otherProblems > 0 {
		t.Wrapped("", fmt.Sprintf("... %s with other sinks or topics (see `forebay status`)", count(s.otherProblems, "problem")))
	}
}

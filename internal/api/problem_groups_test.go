package api_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/api"
	"forebay/internal/notice"
)

// groupsOf describes each group as its heading, the subjects of each example, and its next step.
func groupsOf(s api.Status) (lines []string) {
	s.SetProblems(nil)
	for _, g := range s.ProblemGroups() {
		lines = append(lines, g.Heading)
		for _, e := range g.Examples {
			lines = append(lines, fmt.Sprint(append([]string{e.Subject}, e.Others...)))
		}
		lines = append(lines, strings.TrimSpace(g.Help+" "+g.Listing))
	}
	return lines
}

func TestProblemGroups(t *testing.T) {
	listing := func(code string) string {
		return "Run `forebay status --code " + code + "` to list each one with its next step."
	}
	failed := func(name, why string) api.Sink { return api.Sink{Name: name, State: "failed", LastError: why} }
	warned := func(name string, warnings ...notice.Notice) api.Sink {
		return api.Sink{Name: name, State: "idle", Warnings: warnings}
	}
	unstored := func(field, next string) notice.Notice {
		return notice.Notice{Code: notice.UnstoredField, Message: field + " is not stored", Next: next}
	}
	for name, c := range map[string]struct {
		sinks []api.Sink
		want  []string
	}{
		"errors first, and the most frequent error first": {
			[]api.Sink{{Name: "a", State: "paused"}, failed("b", "no table"), failed("d", "table d: db:5432: refused"), failed("c", "table c: db:5432: refused")},
			[]string{
				"Sinks have failed: 3 sinks", "[c d]", "[b]", "Fix the cause, then run `forebay sinks resume --code sinkFailed`.",
				"Sinks are paused: 1 sink", "[a]", "",
			},
		},
		"an error that needs its own command": {
			[]api.Sink{failed("a", "no table"), failed("b", "run `forebay sinks resume b --accept-missing`")},
			[]string{"Sinks have failed: 2 sinks", "[a]", "[b]", listing("sinkFailed")},
		},
		"a rewound sink": {
			[]api.Sink{{Name: "a", State: "paused"}, {Name: "b", State: "paused", Rewind: &api.SinkRewind{State: api.RewindWaiting}}},
			[]string{"Sinks are paused: 2 sinks", "[a]", "[b]", listing("sinkPaused")},
		},
		"one edit for all": {
			[]api.Sink{warned("i", unstored("x", "Add it"), unstored("y", "Add it")), warned("k", unstored("x", "Add it"))},
			[]string{"Fields are not stored: 3 problems in 2 sinks", "[i k]", "[i]", "Add it. " + listing("unstoredField")},
		},
		"different edits": {
			[]api.Sink{warned("a", unstored("x", "Add it")), warned("b", unstored("y", "Rename it"))},
			[]string{"Fields are not stored: 2 sinks", "[a]", "[b]", listing("unstoredField")},
		},
		"a leader of 0.6": {
			[]api.Sink{{Name: "a", Notices: []string{"one"}}, {Name: "b", Notices: []string{"two"}}},
			[]string{"Sinks report a risk in their destination: 2 sinks", "[a]", "[b]", listing("sinkDestination")},
		},
	} {
		t.Run(name, func(t *testing.T) {
			for i := range c.sinks {
				c.sinks[i].Configured = true
			}
			if diff := cmp.Diff(c.want, groupsOf(api.Status{Lanes: []api.Lane{{Leader: "n1", Sinks: c.sinks}}})); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestAGroupDoesNotUnderstateTheTopics(t *testing.T) {
	lane := api.Lane{Leader: "n1"}
	for i := range 6 {
		lane.Partitions = append(lane.Partitions, api.Partition{Topic: fmt.Sprint("t", i), State: "outOfRange"})
	}
	if got := groupsOf(api.Status{Lanes: []api.Lane{lane}})[0]; got != "Partitions are out of range: at least 3 topics" {
		t.Error(got)
	}
}

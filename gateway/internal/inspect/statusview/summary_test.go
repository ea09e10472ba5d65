package statusview

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"forebay/gateway/internal/inspect/statusview/statustest"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

func onTerminal(t interface{ Fatal(...any) }, s api.Status, scope Scope, width, height int) string {
	scoped, err := scope.Narrow(s)
	if err != nil {
		t.Fatal(err)
	}
	on := terminal.Screen{Terminal: true, Width: width, Height: height}
	return terminal.Render(on, scoped.Report(on))
}

// containsAll tells whether a text contains each phrase, wherever its lines are broken.
func containsAll(text string, phrases []string) bool {
	text = strings.Join(strings.Fields(text), " ")
	return !slices.ContainsFunc(phrases, func(p string) bool { return !strings.Contains(text, p) })
}

// accounted adds the rows that begin with a noun to the number that is said to be left out.
func accounted(text, noun string) int {
	n := len(regexp.MustCompile(`(?m)^`+noun+`\d+ `).FindAllString(text, -1))
	if found := regexp.MustCompile(`\.\.\. (\d+) more ` + noun).FindStringSubmatch(text); found != nil {
		more, _ := strconv.Atoi(found[1])
		n += more
	}
	return n
}

func TestTheSummaryFitsAndCountsWhatItLeavesOut(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		sinks, topics := rapid.IntRange(1, 30).Draw(t, "sinks"), rapid.IntRange(1, 200).Draw(t, "topics")
		failing := rapid.IntRange(0, sinks).Draw(t, "failing")
		s := statustest.Large(sinks, topics, func(l *api.Lane) {
			for i := sinks - failing; i < sinks; i++ {
				l.Sinks[i].State, l.Sinks[i].LastError = "failed", fmt.Sprint("error number ", i)
			}
		})
		height := rapid.IntRange(24, 70).Draw(t, "height")
		text := onTerminal(t, s, Scope{}, rapid.IntRange(80, 200).Draw(t, "width"), height)
		if strings.Count(text, "\n") > height-2 || accounted(text, "sink") != sinks || accounted(text, "topic") != topics {
			t.Fatalf("too long, or something is not counted:\n%s", text)
		}
		if strings.Count(text, " has failed: ")+accounted(text, "with other messages") != failing || !strings.Contains(text, fmt.Sprintf("\ntopic%03d ", topics-1)) {
			t.Fatalf("a problem or the worst topic is lost:\n%s", text)
		}
	})
}

func TestTheSummaryEndsWithEachCauseOnce(t *testing.T) {
	text := onTerminal(t, statustest.Troubled(), Scope{}, 100, 70)
	tables, problems, _ := strings.Cut(text, "\nERROR ")
	if !containsAll(tables, []string{"sink00 idle", "sink09 paused in 1 lane", "sink29 retrying", "STATE topic055 3 165 1 outOfRange"}) {
		t.Errorf("the tables:\n%s", tables)
	}
	if strings.Count(text, "connection refused") != 1 || !containsAll(problems, []string{"sinks sink11, sink12, sink13, sink14 and 15 more", "sink09 is paused"}) {
		t.Errorf("the problems:\n%s", problems)
	}
	all := onTerminal(t, statustest.Troubled(), Scope{All: true}, 100, 24)
	if accounted(all, "topic") != 600 || strings.Count(all, "connection refused") != 1 || !strings.HasSuffix(all, "to resume delivery.\n") {
		t.Errorf("--all:\n%s", all)
	}
	if !containsAll(all, []string{"Also affects sinks sink11, sink12,", "sink28, sink29."}) {
		t.Errorf("--all:\n%s", all)
	}
}

func TestAWatchedFrameThatIsCutKeepsItsProblems(t *testing.T) {
	on := terminal.Screen{Terminal: true, Width: 80, Height: 24}
	for _, scope := range []Scope{{}, {All: true}} {
		scoped, _ := scope.Narrow(statustest.Troubled())
		frame := on.Redraw(terminal.Render(on, scoped.Frame(on)), true)
		if !strings.Contains(frame, "ERROR") || strings.Contains(frame, "more lines") != scope.All {
			t.Errorf("%+v:\n%s", scope, frame)
		}
	}
}

func TestALaneWithoutALeaderMayHideATopic(t *testing.T) {
	s := statustest.Large(1, 0, func(l *api.Lane) { l.Leader = "" })
	text := onTerminal(t, s, Scope{Topics: []string{"orders"}}, 80, 24)
	if !containsAll(text, []string{`no topic "orders" is currently known`, "have no leader"}) {
		t.Error(text)
	}
}

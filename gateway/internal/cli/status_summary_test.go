package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

// largeStatus has three lanes. Each has all sinks, and one partition of each topic.
func largeStatus(sinks, topics int, spoil func(l *api.Lane)) api.Status {
	s := manyLanes()
	for k := range s.Lanes {
		l := &s.Lanes[k]
		idle := l.Sinks[0]
		l.Sinks, l.Partitions = nil, nil
		for i := range sinks {
			idle.Name = fmt.Sprintf("sink%02d", i)
			l.Sinks = append(l.Sinks, idle)
		}
		for i := range topics {
			l.Partitions = append(l.Partitions, api.Partition{Topic: fmt.Sprintf("topic%03d", i), Partition: int32(k), Next: 5, End: int64(5 + i), State: "consuming"})
		}
		spoil(l)
	}
	s.Problems = api.Diagnose(s, nil)
	return s
}

// troubledStatus has twenty sinks whose server is down, a paused one, and six topics out of range.
func troubledStatus() api.Status {
	return largeStatus(30, 200, func(l *api.Lane) {
		for i := 10; i < 30; i++ {
			l.Sinks[i].State, l.Sinks[i].LastError = "retrying", "no connection to db:5432: connection refused"
		}
		if l.Lane != 1 {
			return
		}
		l.Sinks[9].State = "paused"
		for i := 50; i < 56; i++ {
			l.Partitions[i].State = "outOfRange"
		}
	})
}

func onTerminal(t interface{ Fatal(...any) }, s api.Status, scope statusScope, width, height int) string {
	scoped, err := scope.narrow(s)
	if err != nil {
		t.Fatal(err)
	}
	on := terminal.Screen{Terminal: true, Width: width, Height: height}
	return terminal.Render(on, layOut(scoped, on).fill)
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
		s := largeStatus(sinks, topics, func(l *api.Lane) {
			for i := sinks - failing; i < sinks; i++ {
				l.Sinks[i].State, l.Sinks[i].LastError = "failed", fmt.Sprint("error number ", i)
			}
		})
		height := rapid.IntRange(24, 70).Draw(t, "height")
		text := onTerminal(t, s, statusScope{}, rapid.IntRange(80, 200).Draw(t, "width"), height)
		if strings.Count(text, "\n") > height-2 || accounted(text, "sink") != sinks || accounted(text, "topic") != topics {
			t.Fatalf("too long, or something is not counted:\n%s", text)
		}
		if strings.Count(text, " has failed: ")+accounted(text, "with other messages") != failing || !strings.Contains(text, fmt.Sprintf("\ntopic%03d ", topics-1)) {
			t.Fatalf("a problem or the worst topic is lost:\n%s", text)
		}
	})
}

func TestTheSummaryEndsWithEachCauseOnce(t *testing.T) {
	text := onTerminal(t, troubledStatus(), statusScope{}, 100, 70)
	tables, problems, _ := strings.Cut(text, "\nERROR ")
	if !containsAll(tables, []string{"sink00 idle", "sink09 paused in 1 lane", "sink29 retrying", "STATE topic055 3 165 1 outOfRange"}) {
		t.Errorf("the tables:\n%s", tables)
	}
	if strings.Count(text, "connection refused") != 1 || !containsAll(problems, []string{"sinks sink11, sink12, sink13, sink14 and 15 more", "sink09 is paused"}) {
		t.Errorf("the problems:\n%s", problems)
	}
	all := onTerminal(t, troubledStatus(), statusScope{all: true}, 100, 24)
	if accounted(all, "topic") != 600 || strings.Count(all, "connection refused") != 1 || !strings.HasSuffix(all, "to resume delivery.\n") {
		t.Errorf("--all:\n%s", all)
	}
	if !containsAll(all, []string{"Also affects sinks sink11, sink12,", "sink28, sink29."}) {
		t.Errorf("--all:\n%s", all)
	}
}

func TestAWatchedFrameThatIsCutKeepsItsProblems(t *testing.T) {
	on := terminal.Screen{Terminal: true, Width: 80, Height: 24}
	for _, scope := range []statusScope{{}, {all: true}} {
		scoped, _ := scope.narrow(troubledStatus())
		frame := on.Redraw(terminal.Render(on, frameOf(layOut(scoped, on), on)), true)
		if !strings.Contains(frame, "ERROR") || strings.Contains(frame, "more lines") != scope.all {
			t.Errorf("%+v:\n%s", scope, frame)
		}
	}
}

// statusRun runs `status` with some flags, and returns its exit code and its piped output.
type statusRun func(flags string) (int, string)

func serveStatus(t *testing.T, s api.Status) statusRun {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(s) }))
	t.Cleanup(server.Close)
	return func(flags string) (int, string) {
		code, out, said := forebay(t, "", append([]string{"status", "--addr", server.URL}, strings.Fields(flags)...)...)
		return code, out + said
	}
}

type statusCase struct {
	flags      string
	code       int
	has, lacks []string
}

func (status statusRun) check(t *testing.T, cases []statusCase) {
	t.Helper()
	for _, c := range cases {
		code, text := status(c.flags)
		if code != c.code || !containsAll(text, c.has) || slices.ContainsFunc(c.lacks, func(word string) bool { return strings.Contains(text, word) }) {
			t.Errorf("%s: exit code %d\n%s", c.flags, code, text)
		}
	}
}

func TestStatusOfSomeSinksAndTopics(t *testing.T) {
	status := serveStatus(t, troubledStatus())
	status.check(t, []statusCase{
		{"--sink sink09", exitOK, []string{"sink09 0-43 idle", "1-43 paused", "20 problems with other"}, []string{"sink10", "TOPIC"}},
		// The node's own list names only the first three topics.
		{"--sink sink00 --topic topic055 --check", exitErrors, []string{"Partition 1 of topic topic055", "topic055 2 2 5 60"}, []string{"topic050"}},
		{"--sink sink00,sink01 --topic topic001 --check", exitOK, []string{"sink01", "topic001"}, []string{"Sink ", "Partition "}},
		{"--topic topic001", exitOK, []string{"Sink sink10 is failing", "maxRate 19900"}, []string{"SINK"}},
		{"--sink snik --check", exitFailure, []string{`found no sink "snik"`}, nil},
		{"--topic t --lane 2", exitFailure, []string{`found no topic "t"`}, nil},
		{"--sink sink01 --topic topic002 -o json", exitOK, []string{`"problems": []`, `"sink01"`, `"topic002"`}, []string{"sink02", "topic003"}},
		{"--code sinkPaused --check", exitWarnings, []string{"sink09 is paused", "23 problems with other codes"}, []string{"sink10", "TOPIC", "ERROR    "}},
		{"--code sinkPaused --sink sink10 --check", exitOK, []string{"sink10 0-43"}, []string{"sink09", "ERROR    "}},
		{"--code sinkPaused --topic topic055 --check", exitWarnings, []string{"sink09 is paused"}, []string{"ERROR    "}},
		{"--code partitionOutOfRange --check", exitErrors, []string{"TOPIC"}, []string{"SINK", "Sink "}},
		{"--code sinkFailing,sinkPaused -o json", exitOK, []string{`"subject": "sink09"`, `"subject": "sink29"`}, []string{"sink08", "partitionOutOfRange"}},
		{"--code unstoredField --check -o json", exitOK, []string{`"problems": []`, `"sinks": []`}, nil},
		{"--code sinkPasued --check", exitUsage, []string{`unknown code "sinkPasued"`}, nil},
	})
	_, piped := status("")
	if _, all := status("--all"); all != piped || accounted(piped, "topic") != 600 {
		t.Errorf("a pipe lacks something:\n%s", piped)
	}
}

func TestALaneWithoutALeaderMayHideATopic(t *testing.T) {
	s := largeStatus(1, 0, func(l *api.Lane) { l.Leader = "" })
	text := onTerminal(t, s, statusScope{topics: []string{"orders"}}, 80, 24)
	if !containsAll(text, []string{`no topic "orders" is currently known`, "have no leader"}) {
		t.Error(text)
	}
}

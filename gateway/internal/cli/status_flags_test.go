package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"forebay/gateway/internal/inspect/statusview"
	"forebay/gateway/internal/inspect/statusview/statustest"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
	"forebay/internal/notice"
)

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
	status := serveStatus(t, statustest.Troubled())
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
	if _, all := status("--all"); all != piped || strings.Count(piped, "\ntopic") != 600 {
		t.Errorf("a pipe lacks something:\n%s", piped)
	}
}

func TestAPipeHasOneEntryForEachProblem(t *testing.T) {
	_, text := serveStatus(t, statustest.Troubled())("")
	for i := 10; i < 30; i++ {
		if line := fmt.Sprintf("ERROR    Sink sink%d is failing: no connection to db:5432: connection refused. [sinkFailing]\n", i); !strings.Contains(text, line) {
			t.Fatalf("%q is missing:\n%s", line, text)
		}
	}
}

func TestAcknowledgedWarningsAreANote(t *testing.T) {
	s := statustest.Large(3, 1, func(l *api.Lane) {
		l.Sinks[0].Acknowledge, l.Sinks[1].Acknowledge = []notice.Code{notice.SinkPaused}, []notice.Code{notice.UnstoredField}
		l.Sinks[0].State = "paused"
		if l.Lane == 1 {
			l.Sinks[1].Warnings = []notice.Notice{{Code: notice.UnstoredField, Message: "coupon is not stored"}}
		}
	})
	s.SetProblems(nil)
	const brief, paused, unstored = "acknowledged: 2 warnings [unstoredField, sinkPaused]", "Sink sink00 is paused", "coupon is not stored"
	view, err := statusview.Scope{}.Narrow(s)
	if err != nil {
		t.Fatal(err)
	}
	screen := terminal.Screen{Terminal: true, Width: 80, Height: 24}
	if text := terminal.Render(screen, view.Report(screen)); !strings.Contains(text, brief) || strings.Contains(text, paused) {
		t.Error(text)
	}
	serveStatus(t, s).check(t, []statusCase{
		{"--check", exitOK, []string{"acknowledged: " + paused + ". [sinkPaused]", unstored}, []string{"WARNING"}},
		{"--sink sink01", exitOK, []string{unstored}, []string{paused}},
		{"--sink sink02 -o json", exitOK, nil, []string{`"acknowledged"`}},
		{"--code sinkPaused --check", exitOK, []string{paused, "sink00 0-43 paused"}, []string{unstored}},
		{"--lane 0", exitOK, []string{paused}, []string{unstored}},
		{"--topic topic000", exitOK, []string{brief}, []string{paused}},
	})
}

func TestCodesOfOtherReleases(t *testing.T) {
	s := statustest.ManyLanes()
	s.Problems = []api.Finding{
		{Severity: notice.Error, Code: "ofALaterRelease", Kind: "ofALaterRelease", Text: "Something new."},
		{Severity: notice.Warning, Kind: "sinkDestination", Subject: "files", Text: "Sink files: a warning of 0.6."},
	}
	serveStatus(t, s).check(t, []statusCase{
		{"--code sinkDestination --check", exitWarnings, []string{"a warning of 0.6. [sinkDestination]"}, []string{"Something new"}},
		{"--code ofALaterRelease --check", exitErrors, []string{"Something new. [ofALaterRelease]"}, []string{"0.6."}},
		{"--topic user-behavior-topic --check", exitErrors, nil, nil},
	})
}

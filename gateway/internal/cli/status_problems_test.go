package cli

import (
	"fmt"
	"strings"
	"testing"

	"forebay/internal/api"
	"forebay/internal/notice"
)

func TestReceiversWithTheSameErrorAreSummarizedTogether(t *testing.T) {
	s := largeStatus(1, 1, func(l *api.Lane) {
		for _, name := range []string{"de", "es", "fr"} {
			l.Receivers = append(l.Receivers, api.Receiver{Name: name, Kind: api.ReceiverKafka, Problem: "cannot reach any Kafka broker in [kafka:9092]"})
		}
	})
	text := onTerminal(t, s, statusScope{}, 120, 40)
	if strings.Count(text, "cannot reach any Kafka broker") != 1 || !strings.Contains(text, "Also affects receivers es and fr.") {
		t.Errorf("want the error once, followed by the other receivers:\n%s", text)
	}
}

func TestTheOverviewStaysOnTheScreenWithManyCodes(t *testing.T) {
	codes := notice.Codes()[notice.TableLost.Rank():notice.SinkDestination.Rank()]
	for _, words := range []int{1, 10, 30, 300} {
		s := largeStatus(60, 20, func(l *api.Lane) {
			for i := range l.Sinks {
				l.Sinks[i].State, l.Sinks[i].LastError = "failed", strings.Repeat("refused ", words)
				l.Sinks[i].Warnings = []notice.Notice{{Code: codes[i%20], Message: "something is wrong"}}
			}
		})
		text := onTerminal(t, s, statusScope{}, 80, 24)
		wanted := []string{
			"SINK STATE", "ERROR Sinks have failed: 60 sinks [sinkFailed]", "`forebay sinks resume --code sinkFailed`", "more warnings [", "more codes]",
		}
		if strings.Count(text, "\n") > 22 || !containsAll(text, wanted) || (words <= 10 && !strings.Contains(text, "refused")) {
			t.Errorf("an error of %d words:\n%s", words, text)
		}
	}
}

func TestAScopeShowsOnlyCommandsForItsOwnSinks(t *testing.T) {
	text := onTerminal(t, troubledStatus(), statusScope{sinks: []string{"sink10", "sink11"}}, 80, 24)
	if strings.Contains(text, "--code") || !containsAll(text, []string{"`forebay sinks resume sink10`", "`forebay sinks resume sink11`"}) {
		t.Error(text)
	}
}

func TestTheListingOfACodeHasEachProblemsNextStep(t *testing.T) {
	s := largeStatus(60, 1, func(l *api.Lane) {
		for i := range l.Sinks {
			l.Sinks[i].Configured = false
		}
	})
	if summary := onTerminal(t, s, statusScope{}, 80, 24); len(commandsIn(summary)) != 1 || only(t, summary, "forebay status") != "forebay status --code sinkNotConfigured" {
		t.Error(summary)
	}
	if listing := onTerminal(t, s, statusScope{codes: []string{"sinkNotConfigured"}}, 80, 24); strings.Count(listing, "`forebay sinks remove ") != 60 {
		t.Error(listing)
	}
}

func TestAPipeHasOneEntryForEachProblem(t *testing.T) {
	_, text := serveStatus(t, troubledStatus())("")
	for i := 10; i < 30; i++ {
		if line := fmt.Sprintf("ERROR    Sink sink%d is failing: no connection to db:5432: connection refused. [sinkFailing]\n", i); !strings.Contains(text, line) {
			t.Fatalf("%q is missing:\n%s", line, text)
		}
	}
}

func TestAcknowledgedWarningsAreANote(t *testing.T) {
	s := largeStatus(3, 1, func(l *api.Lane) {
		l.Sinks[0].Acknowledge, l.Sinks[1].Acknowledge = []notice.Code{notice.SinkPaused}, []notice.Code{notice.UnstoredField}
		l.Sinks[0].State = "paused"
		if l.Lane == 1 {
			l.Sinks[1].Warnings = []notice.Notice{{Code: notice.UnstoredField, Message: "coupon is not stored"}}
		}
	})
	s.SetProblems(nil)
	const brief, paused, unstored = "acknowledged: 2 warnings [unstoredField, sinkPaused]", "Sink sink00 is paused", "coupon is not stored"
	if text := onTerminal(t, s, statusScope{}, 80, 24); !strings.Contains(text, brief) || strings.Contains(text, paused) {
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
	s := manyLanes()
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

package statusview

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"forebay/gateway/internal/inspect/statusview/statustest"
	"forebay/internal/api"
	"forebay/internal/notice"
)

func TestReceiversWithTheSameErrorAreSummarizedTogether(t *testing.T) {
	s := statustest.Large(1, 1, func(l *api.Lane) {
		for _, name := range []string{"de", "es", "fr"} {
			l.Receivers = append(l.Receivers, api.Receiver{Name: name, Kind: api.ReceiverKafka, Problem: "cannot reach any Kafka broker in [kafka:9092]"})
		}
	})
	text := onTerminal(t, s, Scope{}, 120, 40)
	if strings.Count(text, "cannot reach any Kafka broker") != 1 || !strings.Contains(text, "Also affects receivers es and fr.") {
		t.Errorf("want the error once, followed by the other receivers:\n%s", text)
	}
}

func TestTheOverviewStaysOnTheScreenWithManyCodes(t *testing.T) {
	codes := notice.Codes()[notice.Rank(notice.TableLost):notice.Rank(notice.SinkDestination)]
	for _, words := range []int{1, 10, 30, 300} {
		s := statustest.Large(60, 20, func(l *api.Lane) {
			for i := range l.Sinks {
				l.Sinks[i].State, l.Sinks[i].LastError = "failed", strings.Repeat("refused ", words)
				l.Sinks[i].Warnings = []notice.Notice{{Code: codes[i%20], Message: "something is wrong"}}
			}
		})
		text := onTerminal(t, s, Scope{}, 80, 24)
		wanted := []string{
			"SINK STATE", "ERROR Sinks have failed: 60 sinks [sinkFailed]", "`forebay sinks resume --code sinkFailed`", "more warnings [", "more codes]",
		}
		if strings.Count(text, "\n") > 22 || !containsAll(text, wanted) || (words <= 10 && !strings.Contains(text, "refused")) {
			t.Errorf("an error of %d words:\n%s", words, text)
		}
	}
}

func TestAScopeShowsOnlyCommandsForItsOwnSinks(t *testing.T) {
	text := onTerminal(t, statustest.Troubled(), Scope{Sinks: []string{"sink10", "sink11"}}, 80, 24)
	if strings.Contains(text, "--code") || !containsAll(text, []string{"`forebay sinks resume sink10`", "`forebay sinks resume sink11`"}) {
		t.Error(text)
	}
}

func TestTheListingOfACodeHasEachProblemsNextStep(t *testing.T) {
	s := statustest.Large(60, 1, func(l *api.Lane) {
		for i := range l.Sinks {
			l.Sinks[i].Configured = false
		}
	})
	summary := onTerminal(t, s, Scope{}, 80, 24)
	commands := regexp.MustCompile("`forebay [^`]*`").FindAllString(summary, -1)
	if !slices.Equal(commands, []string{"`forebay status --code sinkNotConfigured`"}) {
		t.Error(summary)
	}
	if listing := onTerminal(t, s, Scope{Codes: []string{"sinkNotConfigured"}}, 80, 24); strings.Count(listing, "`forebay sinks remove ") != 60 {
		t.Error(listing)
	}
}

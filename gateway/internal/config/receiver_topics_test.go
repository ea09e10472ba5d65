package config_test

import (
	"testing"
	"time"

	"forebay/gateway/internal/config"
)

func TestAPatternMatchesWholeNames(t *testing.T) {
	k := config.Kafka{Topics: []string{"a-test"}, TopicsPattern: `a-.*|b`, TopicsExclude: []string{`.*-test`, "a-1"}}
	for topic, want := range map[string]bool{
		"a-": true, "a-10": true, "b": true, "a-test": true,
		"xa-1": false, "bb": false, "a-1": false, "a-1-test": false,
	} {
		if got := k.Selects(topic); got != want {
			t.Errorf("%s is selected: %t, want %t", topic, got, want)
		}
	}
}

func TestTheFormsOfAStartTime(t *testing.T) {
	want := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	for _, text := range []string{
		"2026-03-01", "2026-03-01T00:00:00Z", "2026-03-01t00:00:00.000z", "2026-03-01 02:00:00+02:00", "2026-03-01T00:00Z",
	} {
		if got := (&config.Kafka{StartFrom: text}).StartTime(); !got.Equal(want) {
			t.Errorf("%s gives %v", text, got)
		}
	}
	if got := (&config.Kafka{StartFrom: "latest"}).StartTime(); !got.IsZero() {
		t.Errorf("latest gives %v", got)
	}
}

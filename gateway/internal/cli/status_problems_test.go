package cli

import (
	"strings"
	"testing"

	"forebay/internal/api"
)

func TestReceiversWithTheSameErrorAreSummarizedTogether(t *testing.T) {
	s := largeStatus(1, 1, func(l *api.Lane) {
		for _, name := range []string{"de", "es", "fr"} {
			l.Receivers = append(l.Receivers, api.Receiver{Name: name, Kind: api.ReceiverKafka, Problem: "cannot reach any Kafka broker in [kafka:9092]"})
		}
	})
	text := onTerminal(t, s, statusScope{}, 120, 40)
	if strings.Count(text, "cannot reach any Kafka broker") != 1 || !strings.Contains(text, "The same error affects receivers es and fr (--all).") {
		t.Errorf("want the error once, followed by the other receivers:\n%s", text)
	}
}

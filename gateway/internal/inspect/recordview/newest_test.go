package recordview

import (
	"errors"
	"fmt"
	"testing"

	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate/state"
)

func TestNewestRecordsOfATopic(t *testing.T) {
	l := newLog(t, 2)
	l.apply(state.Bases{At: at0, Bases: []record.Base{{Topic: "quiet", TopicID: topicID}}})
	newest := func(topic string) string {
		answer, err := New(l).Newest(t.Context(), topic)
		if err != nil {
			t.Fatal(err)
		}
		text := ""
		for _, r := range answer.Records {
			text += fmt.Sprintf("%d@%d ", r.Partition, r.Offset)
		}
		return text
	}
	for range 50 {
		l.apply(l.block(30, 1, 0, 1))
		l.apply(l.cut())
	}
	l.apply(l.block(2, 1, 1)) // in the open batch
	l.reads = 0
	if got, want := newest("t"), "1@1511 1@1510 0@1509 1@1509 0@1508 1@1508 0@1507 1@1507 0@1506 1@1506 "; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got := newest("quiet"); got != "" || l.reads > 4 {
		t.Errorf("a topic without records has %q, after %d reads in all", got, l.reads)
	}
	if _, err := New(l).Newest(t.Context(), "other"); !errors.Is(err, api.ErrNotFound) {
		t.Errorf("an unknown topic: %v", err)
	}
}

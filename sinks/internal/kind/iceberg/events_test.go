package iceberg

import (
	"context"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/mapping"
)

// positioned gives a changeEvent a source.lsn and a source.ts_ms. position may be "null".
func positioned(position, op string, id int, a, b string) string {
	return strings.Replace(changeEvent(op, id, a, b), `"source":{}`, `"source":{"lsn":`+position+`,"ts_ms":`+position+`}`, 1)
}

func versionedLake(t *testing.T) *lake {
	l := keyedLake(t)
	l.takeEvents()
	l.mapping.Columns = []mapping.Column{{Name: "lsn", Value: "source.lsn", Type: "int"}}
	l.settings.Version, l.settings.Absent = "lsn", datafile.Keep
	return l
}

func TestARepeatedUpdateOfADeletedRowDoesNotBlock(t *testing.T) {
	l := keyedLake(t)
	l.takeEvents()
	s := l.open(at(1, 1))
	b := keyedBatch(s, changeEvent("u", 1, "a", toasted), changeEvent("d", 1, "", ""), changeEvent("u", 2, "a", toasted), changeEvent("c", 3, "a", toasted))
	var parkable record.Parkable
	check(t, s.Deliver(parkable.Attach(t.Context()), b, func(_ context.Context, refused []sinks.Refusal) error {
		if len(refused) != 2 || !parkable.Has(refused[0]) || parkable.Has(refused[1]) {
			t.Errorf("refused %v, want a parkable update and the insert", refused)
		}
		return nil
	}))
}

func TestASnapshotWithoutAVersionKeepsTheStoredOne(t *testing.T) {
	l := versionedLake(t)
	s := l.open(at(1, 1))
	l.send(s, positioned("10", "c", 1, "a", "b"))
	l.send(s, positioned("null", "r", 1, "c", "b"), positioned("9", "u", 1, "stale", "b"), positioned("null", "r", 2, "c", "b"))
	l.hasLines("id,a,lsn", "1,c,10 2,c,-")
	if got := strings.Join(noticesOf(s), "\n"); strings.Contains(got, "version column") {
		t.Errorf("the notices are %q", got)
	}

	rewound := keyedBatch(s, positioned("null", "r", 1, "overwritten later", "b"))
	rewound.Superseded = func(int) record.Superseded { return record.Superseded{Columns: 1} }
	check(t, s.Deliver(t.Context(), rewound, func(context.Context, []sinks.Refusal) error { return nil }))
	l.send(s, positioned("null", "u", 1, "lost", "b"))
	l.hasLines("id,a,lsn", "1,c,10 2,c,-")
	notifies(t, s, `no value for the version column "lsn"`)
}

func TestAFieldThatLeavesTheEventsIsReported(t *testing.T) {
	l := versionedLake(t)
	s := l.open(at(1, 1))
	withoutB := func(position string) string {
		return strings.Replace(positioned(position, "u", 1, "a", "b"), `,"b":"b"`, "", 1)
	}
	for _, step := range []struct {
		event string
		warns bool
	}{
		{positioned("10", "r", 1, "a", "b"), false},
		{withoutB("5"), false},
		{withoutB("20"), true},
		{positioned("30", "u", 1, "a", "b"), false},
	} {
		l.send(s, step.event)
		if got := strings.Join(noticesOf(s), "\n"); strings.Contains(got, "no longer in its change events") != step.warns {
			t.Errorf("after %s, the notices are %q", step.event, got)
		}
	}
}

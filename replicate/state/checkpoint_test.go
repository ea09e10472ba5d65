package state

import (
	"errors"
	"fmt"
	"testing"

	"forebay/internal/base/checkpoint"
	"forebay/internal/record"
)

func TestCheckpointWaitsForVersion07(t *testing.T) {
	entry := Encode(Set{Key: checkpoint.Key, Value: "5"})
	diff(t, true, errors.Is(v06.Allows(entry), ErrTooNew))
	diff(t, true, v07.Allows(entry) == nil)
	diff(t, First, Since(Encode(Set{Key: checkpoint.Key + "s", Value: "5"})))
}

func TestCheckpointRemovesTheQuotesOfReleasedRecords(t *testing.T) {
	l := newLog(t)
	l.ok(SinkAdd{Name: "a"})
	quoting := record.StoredReason("int(" + record.Private("4111") + "): not an integer")
	for i, reason := range []string{quoting, "4111, as version 0.2 stored it", quoting} {
		l.ok(small(t, from("t", 0, 100+int64(i), 1)))
		l.cut()
		refusal := record.Refusal{RecordID: record.RecordID{Topic: "t", Offset: 100 + int64(i)}, Reason: reason}
		l.ok(Refuse{Sink: "a", Term: 1, Seq: uint64(i + 1), Drop: true, Refusals: []RefusedRecord{{Refusal: refusal}}})
		l.done("a")
	}
	l.ok(Release{Term: 1, Seq: 2})
	first := l.ok(Set{Key: checkpoint.Key, Value: "5"})
	l.restart()
	second := l.ok(Set{Key: checkpoint.Key, Value: "7"})

	var reasons []string
	for _, d := range l.s.Dropped() {
		reasons = append(reasons, d.Reason)
	}
	diff(t, []string{"‹›int(‹…›): not an integer", "‹›‹…›", quoting}, reasons)
	diff(t, fmt.Sprintf("7 %d %d", second, first), l.s.values[checkpoint.Key])
}

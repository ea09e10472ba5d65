package state

import (
	"errors"
	"fmt"
	"testing"

	"forebay/internal/record"
)

func chunkDone(seq uint64) Done {
	return Done{Term: 1, Keeps: true, Done: record.Done{Sink: "a", Seq: seq}}
}

func dropping(seq uint64, offset int64) Refuse {
	refusal := record.Refusal{RecordID: record.RecordID{Topic: "t", Offset: offset}}
	return Refuse{Sink: "a", Term: 1, Seq: seq, Drop: true, Refusals: []RefusedRecord{{Refusal: refusal}}}
}

func TestADetachedSinkHoldsTheLogOnlyFromWhereItJoins(t *testing.T) {
	l := newLog(t)
	l.ok(SinkAdd{Name: "a"})
	for seq := range uint64(5) {
		l.ok(ForcedCut{Term: 1, Seq: seq + 1})
	}
	detach := Backfill{Sink: "a", Term: 1, Cursor: 1, Next: 1, Detached: true, Progress: "p"}
	diff(t, "2d0101610101010100017000", fmt.Sprintf("%x", Encode(detach)))
	diff(t, true, errors.Is(v04.Allows(Encode(detach)), ErrTooNew))
	l.ok(detach)
	l.ok(Release{Term: 1, Seq: 3})
	l.restart()
	l.ok(chunkDone(1))
	l.no(SinkBack{Name: "a", Term: 1, Cursor: 2, To: 1}, "until its backfill has finished")

	last := Backfill{Sink: "a", Term: 1, Cursor: 2, Next: 2, Detached: true, Joined: 3, Progress: "q"}
	l.no(last, "cannot join")
	last.Joined = 5
	l.ok(last)
	l.ok(Release{Term: 1, Seq: 5})
	diff(t, uint64(5), l.s.FirstSeq())
	l.ok(chunkDone(2))
	l.ok(Backfill{Sink: "a", Term: 1, Cursor: 3, Next: 5, Joined: 5, Progress: "r"})
	l.restart()
	diff(t, []record.SinkState{{Name: "a", Cursor: 5, Behind: 1, Delivered: 2, Joined: 5, Backfill: "r"}}, l.s.Sinks())
	l.no(SinkBack{Name: "a", Term: 1, Cursor: 5, To: 4}, "from Kafka")
}

func TestADetachedRunKeepsItsRefusals(t *testing.T) {
	l := newLog(t)
	l.ok(SinkAdd{Name: "a"})
	l.ok(small(t, from("t", 0, 100, 3)))
	l.cut()
	l.ok(small(t, from("t", 0, 103, 3)))
	l.cut()
	l.ok(Run{Sink: "a", Term: 1, First: 1, Last: 2})
	l.ok(dropping(1, 100))
	l.ok(dropping(2, 104))
	l.ok(Backfill{Sink: "a", Term: 1, Cursor: 1, Next: 2, Detached: true, Progress: "p"})
	l.ok(Release{Term: 1, Seq: 2})
	l.ok(dropping(2, 105))
	l.restart()
	wantExcluded(t, l, 2, 100, 104, 105)

	parking := dropping(2, 101)
	parking.Drop = false
	l.no(parking, "until its backfill has finished")
	l.ok(chunkDone(2))
	diff(t, 0, len(l.s.Excluded("a", 3)))
	l.no(chunkDone(3), "has not been cut")
}

package state

import (
	"errors"
	"testing"

	"forebay/internal/record"
)

// HARD-CASES 111, 113 and 133.
func TestARunKeepsItsBoundsAndRefusals(t *testing.T) {
	l := newLog(t)
	l.ok(SinkAdd{Name: "a"})
	var blocks []uint64
	for i := range int64(4) {
		blocks = append(blocks, l.ok(small(t, from("t", 0, 100+i, 1))))
		l.cut()
	}
	refuse := func(seq uint64) Refuse {
		id := record.RecordID{Topic: "t", Offset: 99 + int64(seq)}
		return Refuse{Sink: "a", Term: 1, Seq: seq, Refusals: []RefusedRecord{{Refusal: record.Refusal{RecordID: id}, Indexes: blocks[seq-1 : seq]}}}
	}
	done := func(sink string, seq uint64) Done {
		return Done{Term: 1, Keeps: true, Done: record.Done{Sink: sink, Seq: seq}}
	}
	run := Run{Sink: "a", Term: 1, First: 1, Last: 3}
	diff(t, []byte{0x2b, 1, 1, 'a', 1, 1, 3}, Encode(run))
	diff(t, true, errors.Is(v03.Allows(Encode(run)), ErrTooNew))
	diff(t, First, Since(l.s.Marshal(nil)))
	l.no(Run{Sink: "a", Term: 1, First: 2, Last: 3}, `the next batch for sink "a" is 1`)
	l.no(Run{Sink: "a", Term: 1, First: 1, Last: 5}, "consecutive")
	l.no(refuse(2), `the next batch for sink "a" is 1`)
	l.ok(run)
	diff(t, v04, Since(l.s.Marshal(nil)))
	l.ok(refuse(1))
	l.ok(refuse(2))
	l.no(refuse(4), `the next batch for sink "a" is 1`)
	l.no(done("a", 1), "as one")
	diff(t, true, errors.Is(l.s.Redrivable(2), ErrUnderWay))
	diff(t, []int{0, 1, 2}, []int{len(l.s.DonesTo("a", 2, 0)), len(l.s.DonesTo("a", 3, 0)), len(l.s.DonesTo("a", 4, 0))})

	l.s.left.runs += maxLeftOut
	l.s.left.prune(l.s.isUnderWay)
	l.s.left.runs -= maxLeftOut
	l.restart()
	l.ok(done("a", 3))
	diff(t, 1, len(l.s.Dones(2)))
	l.ok(SinkBack{Name: "a", Term: 1, Cursor: 4, To: 1})
	l.no(Run{Sink: "a", Term: 1, First: 1, Last: 4}, "already")
	wantExcluded(t, l, 1, 100)
	wantExcluded(t, l, 2, 101)

	l.ok(SinkAdd{Name: "b"})
	l.ok(Readdress{From: "a", To: "b"})
	l.ok(SinkRemove{Name: "a", GivesUpFrom: 1})
	l.ok(Unpark{Sink: "b", Term: 1, Seq: 2, IDs: []uint64{2}})
	l.ok(Discard{IDs: []uint64{1}})
	l.ok(done("b", 3))
	l.ok(Release{Term: 1, Seq: 2})
	l.restart()
	diff(t, true, l.s.hasRuns())
	l.ok(Release{Term: 1, Seq: 3})
	diff(t, v03, Since(l.s.Marshal(nil)))
}

package state

import (
	"errors"
	"fmt"
	"testing"

	"forebay/internal/record"
)

func TestReadmitTakesRefusalsBack(t *testing.T) {
	l := newLog(t)
	l.ok(SinkAdd{Name: "a"})
	block := l.ok(small(t, from("t", 0, 100, 3)))
	l.cut()
	ids := []record.RecordID{{Topic: "t", Offset: 100}, {Topic: "t", Offset: 101}, {Topic: "t", Offset: 102}}
	for i, id := range ids {
		refusal := RefusedRecord{Refusal: record.Refusal{RecordID: id}, Indexes: []uint64{block}}
		l.ok(Refuse{Sink: "a", Term: 1, Seq: 1, Drop: i == 0, Refusals: []RefusedRecord{refusal}})
	}
	l.ok(Done{Term: 1, Keeps: true, Done: record.Done{Sink: "a", Seq: 1}})
	diff(t, ids, l.s.Refusals("a", 1))

	readmit := Readmit{Sink: "a", Term: 1, Seq: 1, Records: ids[:2]}
	diff(t, "2c010161010102017400c801017400ca0100", fmt.Sprintf("%x", Encode(readmit)))
	diff(t, true, errors.Is(v04.Allows(Encode(readmit)), ErrTooNew))
	l.no(readmit, `the next batch for sink "a" is 2`)
	l.ok(SinkBack{Name: "a", Term: 1, Cursor: 2, To: 1})
	l.ok(readmit)
	l.ok(readmit)
	l.restart()
	wantExcluded(t, l, 1, 102)
	diff(t, []uint64{2}, l.s.ParkedIDs("a"))
	diff(t, 0, len(l.s.Dropped()))
}

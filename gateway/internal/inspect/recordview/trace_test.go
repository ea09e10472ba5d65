package recordview

import (
	"encoding/json"
	"fmt"
	"testing"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate/state"
	"forebay/sinks"
)

func offset(n int64) record.RecordID { return record.RecordID{Topic: "t", Offset: n} }

// traces compares the state, the batches and the fates of an offset of partition 0.
func (l *memoryLog) traces(n int64, want string) {
	l.t.Helper()
	trace, err := New(l).Trace(l.t.Context(), offset(n), false)
	got := string(trace.State)
	for _, p := range trace.Passages {
		got += " [" + api.ShortBatch(p.Batch) + "]"
		for _, s := range p.Sinks {
			got += fmt.Sprintf(" %s:%s", s.Sink, s.Fate)
		}
	}
	if err != nil || got != want {
		l.t.Errorf("offset %d: %v\n got %s\nwant %s", n, err, got, want)
	}
}

func TestTraceSaysWhyTheLogLacksARecord(t *testing.T) {
	l := newLog(t, 1)
	advance := func(from, to int64, why record.AdvanceReason) state.Advance {
		return state.Advance{At: at0, Advance: record.Advance{Topic: "t", TopicID: topicID, Base: from, Next: to, Reason: why}}
	}
	l.apply(l.block(2, 1, 0), l.cut(), advance(12, 13, record.AdvanceControl), advance(13, 20, record.AdvanceExpired))
	l.apply(l.block(1, 1, 0))
	for n, want := range map[int64]string{9: "beforeLog", 11: "inLog [0-1]", 12: "noRecord", 19: "gap", 20: "inLog [0-2]", 21: "notRead"} {
		l.traces(n, want)
	}
	l.apply(state.Release{Term: 1, Seq: 1, At: at0})
	l.traces(11, "released")
}

func TestTraceNamesTheFateAtEachSink(t *testing.T) {
	l := newLog(t, 1)
	l.addSink("a", config.Sink{})
	l.addSink("b", config.Sink{Mapping: &sinks.Mapping{When: "offset > 10"}})
	l.addSink("c", config.Sink{Topics: []string{"u"}})
	l.addSink("d", config.Sink{Delivery: "at-most-once"})
	l.addSink("e", config.Sink{})
	l.apply(positions.AdoptedValues("a", positions.Offsets{{Topic: "t"}: {TopicID: topicID, Next: 11}})[0], l.block(2, 1, 0), l.cut())
	l.addSink("f", config.Sink{})
	l.done(1, "a", "b", "c", "d")
	l.traces(10, "inLog [0-1] a:adopted b:filtered c:notRouted d:unknown e:waiting f:beforeStart")
	l.traces(11, "inLog [0-1] a:written b:written c:notRouted d:unknown e:waiting f:beforeStart")
}

func TestTraceFollowsRefusals(t *testing.T) {
	l := newLog(t, 1)
	l.addSink("a", config.Sink{})
	l.addSink("dead", config.Sink{Topics: []string{"u"}})
	l.apply(l.block(200, 1, 0), l.cut())
	in := []uint64{l.AppliedIndex() - 1}
	for n := int64(11); n < 200; n++ { // more drops than the state lists
		refusal := state.RefusedRecord{Refusal: record.Refusal{RecordID: offset(n)}, Indexes: in}
		l.apply(state.Refuse{Sink: "a", Term: 1, Seq: 1, Drop: n > 11, At: at0, Refusals: []state.RefusedRecord{refusal}})
	}
	letter := state.RefusedLetter{Letter: state.Letter{RecordID: offset(10), Indexes: in}}
	l.apply(state.Send{Sink: "a", To: "dead", Term: 1, Seq: 1, At: at0, Letters: []state.RefusedLetter{letter}})
	l.done(1, "a", "dead")
	l.traces(10, "inLog [0-1] a:deadLetter dead:notRouted [] dead:waiting")
	l.traces(11, "inLog [0-1] a:parked dead:notRouted")
	l.traces(12, "inLog [0-1] a:dropped dead:notRouted")
	l.traces(200, "inLog [0-1] a:written dead:notRouted")
	redrive, _ := l.NextRedrive([]uint64{1}, at0)
	l.apply(redrive, l.cut())
	l.done(2, "a", "dead")
	l.traces(11, "inLog [0-1] a:redriven dead:notRouted [0-2] a:written")
	l.apply(state.Release{Term: 1, Seq: 1, At: at0})
	l.traces(10, "released [0-2] dead:written")
	l.traces(199, "released [0-1] a:dropped")
}

func TestTraceFindsBatchesWhoseRangesAreForgotten(t *testing.T) {
	const partitions = 1024
	l := newLog(t, partitions)
	for i := range int32(300) { // every third batch has partition 0
		l.apply(l.block(1, 1, i%3), l.cut())
	}
	var others []int32
	for p := range int32(partitions - 1) {
		others = append(others, p+1)
	}
	for len(l.Batches(300, 1)[0].Ranges) > 0 {
		l.apply(l.block(1, 1, others...), l.cut())
	}
	for n := range int64(100) {
		l.reads = 0
		l.traces(10+n, fmt.Sprintf("inLog [0-%d]", 3*n+1))
		if l.reads > 30 {
			t.Errorf("offset %d took %d reads", 10+n, l.reads)
		}
	}
	l.apply(state.Rewind{At: at0, Rewind: record.Rewind{Topic: "t", TopicID: topicID, Base: 110, Next: 11}})
	l.apply(l.block(1, 1, 0), l.cut())
	l.traces(11, fmt.Sprintf("inLog [0-4] [0-%d]", l.LastSeq()))
}

func TestTraceGoesByOffsetsInABackfill(t *testing.T) {
	l := newLog(t, 1)
	l.addSink("a", config.Sink{})
	l.apply(l.block(4, 1, 0), l.cut())
	at := func(next int64) positions.Offsets {
		return positions.Offsets{{Topic: "t"}: {TopicID: topicID, Next: next}}
	}
	skipped := backfill.Gap{Range: record.Range{Topic: "t", First: 12, Last: 12}, Reason: backfill.Skipped}
	store := func(e state.Backfill, next int64) {
		text, err := json.Marshal(backfill.Progress{Format: 1, Cause: backfill.NewSink, Start: at(11), At: at(next), Gaps: backfill.Gaps{List: []backfill.Gap{skipped}}})
		if err != nil {
			t.Fatal(err)
		}
		e.Sink, e.Term, e.Progress = "a", 1, string(text)
		l.apply(e)
	}
	store(state.Backfill{Cursor: 1, Next: 2, Detached: true}, 13)
	for n, want := range map[int64]string{10: "beforeStart", 11: "written", 12: "dropped", 13: "waiting"} {
		l.traces(n, "inLog [0-1] a:"+want)
	}
	store(state.Backfill{Cursor: 2, Next: 2, Joined: 2}, 14)
	l.traces(13, "inLog [0-1] a:written")
}

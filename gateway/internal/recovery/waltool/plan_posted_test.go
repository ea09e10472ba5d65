package waltool

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"

	"forebay/internal/record"
	"forebay/internal/storage/repair"
	"forebay/internal/storage/repair/stopped"
	"forebay/replicate/state"
	"forebay/wal"
)

const postedTopic = "web:events"

// postedState returns the state after the given number of entries of a log with one posted record.
func postedState(t *testing.T, entries int, offset int64) *state.State {
	t.Helper()
	var run record.Buffer
	run.Reset(postedTopic, record.PostedTopicID(), 0, offset)
	err := run.Append(&record.Record{Offset: offset})
	st := state.New()
	for i, entry := range [][]byte{
		state.Encode(state.Form{LogID: state.LogID{1}, Gateway: "g", Node: "n", Lanes: 1}),
		state.Encode(state.Bases{Bases: []record.Base{{Topic: postedTopic, TopicID: record.PostedTopicID(), Next: offset}}}),
		record.NewSealer(record.None).Seal([]*record.Buffer{&run}, &record.Posted{Receiver: "web"}),
	}[:entries] {
		err = errors.Join(err, st.Apply(uint64(i+1), entry).Err)
	}
	if err != nil {
		t.Fatal(err)
	}
	return st
}

// A snapshot knows the lost entries, and no batch was cut. So no batch number is in doubt.
func TestALostPostKeepsItsOffsetWithoutALostBatch(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	log, err := wal.Open(wal.Config{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(log.StoreLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogNoop}), log.Close()); err != nil {
		t.Fatal(err)
	}
	lane, err := OpenLane(dir)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		kept   int
		offset int64
	}{
		"the topic stays":            {2, 7},
		"the topic is lost":          {1, 7},
		"the clock is behind a post": {1, 1 << 52},
	} {
		last := uint64(c.kept)
		p := &repairPlan{
			lane: lane, report: &repair.Report{Runs: []repair.Run{{First: 1, Last: last}}}, facts: newFacts(nil, stopped.StableFile{}),
			known: postedState(t, 3, c.offset), after: postedState(t, c.kept, c.offset), first: 1, last: last, end: 3,
		}
		if err := p.amend(1); err != nil {
			t.Fatal(err)
		}
		at, known := p.after.Position(postedTopic, 0)
		if !known {
			at.Next = p.after.PostedFloor()
		}
		if at.Next <= c.offset || at.Next >= 1<<53 {
			t.Errorf("%s: the next post gets offset %d, and the lost one had %d", name, at.Next, c.offset)
		}
	}
}

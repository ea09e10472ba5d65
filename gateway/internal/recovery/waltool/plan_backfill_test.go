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

func TestARepairDoesNotTakeChunksForBatches(t *testing.T) {
	t.Parallel()
	const kept = 4
	entries := [][]byte{
		state.Encode(state.Form{LogID: state.LogID{1}, Gateway: "g", Node: "n", Lanes: 1}),
		state.Encode(state.Begin{Term: 1, Node: "n"}),
		state.Encode(state.SinkAdd{Name: "a"}),
		state.Encode(state.ForcedCut{Term: 1, Seq: 1}),
		nil, // the damage
		state.Encode(state.Backfill{Sink: "a", Term: 1, Cursor: 1, Next: 1, Detached: true, Progress: "first"}),
		state.Encode(state.Done{Term: 1, Done: record.Done{Sink: "a", Seq: 1}}),
		state.Encode(state.ForcedCut{Term: 1, Seq: 2}),
		state.Encode(state.ForcedCut{Term: 1, Seq: 3}),
		state.Encode(state.Backfill{Sink: "a", Term: 1, Cursor: 2, Next: 2, Detached: true, Joined: 4, Progress: "second"}),
	}
	dir := t.TempDir()
	log, err := wal.Open(wal.Config{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	end := uint64(len(entries))
	p := &repairPlan{
		report: &repair.Report{Runs: []repair.Run{{First: 1, Last: kept}, {First: kept + 2, Last: end}}},
		facts:  newFacts(nil, stopped.StableFile{}), known: state.New(), after: state.New(), first: 1, last: kept, end: end,
	}
	for i, data := range entries {
		index := uint64(i + 1)
		p.facts.note(&repair.Entry{Index: index, Term: 1, Type: raft.LogCommand, Data: data})
		if index <= kept {
			err = errors.Join(err, log.StoreLog(&raft.Log{Index: index, Term: 1, Data: data}), p.known.Apply(index, data).Err, p.after.Apply(index, data).Err)
		}
	}
	if err := errors.Join(err, log.Close()); err != nil {
		t.Fatal(err)
	}
	if p.lane, err = OpenLane(dir); err != nil {
		t.Fatal(err)
	}
	if err := p.amend(1); err != nil {
		t.Fatal(err)
	}
	want := record.SinkState{Name: "a", Cursor: 2, Paused: true, Detached: true, Backfill: "second"}
	if got, _ := p.after.Sink("a"); got != want || p.void != 3 || p.had("a") != 1 {
		t.Errorf("the sink is %+v and lacks batch %d; numbers up to %d are given up", got, p.had("a"), p.void)
	}
}

func TestARepairKeepsTheBatchesAfterAJoinApartFromChunks(t *testing.T) {
	t.Parallel()
	p := &repairPlan{facts: newFacts(nil, stopped.StableFile{}), known: state.New(), after: state.New()}
	for i, data := range [][]byte{
		state.Encode(state.Form{LogID: state.LogID{1}, Gateway: "g", Node: "n", Lanes: 1}),
		state.Encode(state.Begin{Term: 1, Node: "n"}),
		state.Encode(state.SinkAdd{Name: "a"}),
		state.Encode(state.ForcedCut{Term: 1, Seq: 1}),
		state.Encode(state.Backfill{Sink: "a", Term: 1, Cursor: 1, Next: 1, Detached: true, Progress: "first"}),
		state.Encode(state.Backfill{Sink: "a", Term: 1, Cursor: 1, Next: 1, Detached: true, Joined: 2, Progress: "last"}),
		state.Encode(state.Done{Term: 1, Done: record.Done{Sink: "a", Seq: 1}}),
		state.Encode(state.Backfill{Sink: "a", Term: 1, Cursor: 2, Next: 2, Joined: 2, Progress: "joined"}),
		state.Encode(state.ForcedCut{Term: 1, Seq: 2}),
		state.Encode(state.Done{Term: 1, Done: record.Done{Sink: "a", Seq: 2}}),
	} {
		if err := p.known.Apply(uint64(i+1), data).Err; err != nil {
			t.Fatalf("entry %d: %v", i+1, err)
		}
	}
	if entry, lost := p.lostBackfill(record.SinkState{Name: "a", Cursor: 1}); !lost || entry.Next != 2 {
		t.Errorf("the backfill is restored as %+v (%v), want it to go on at the join", entry, lost)
	}
}

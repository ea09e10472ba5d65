package waltool

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"forebay/internal/record"
	"forebay/internal/storage/repair"
	"forebay/internal/storage/repair/stopped"
	"forebay/replicate/state"
)

var laneTopic = record.TopicID{15: 7}

// TestFactsOfEntriesThatGoBack covers entries that move an offset or a cursor back.
func TestFactsOfEntriesThatGoBack(t *testing.T) {
	s := newFacts(nil, stopped.StableFile{})
	at := record.Advance{Topic: "t", TopicID: laneTopic}
	block := func(partition int32, from int64) []byte {
		var run record.Buffer
		run.Reset("t", laneTopic, partition, from)
		if err := run.Append(&record.Record{Offset: from}); err != nil {
			t.Fatal(err)
		}
		return record.NewSealer(record.None).Seal([]*record.Buffer{&run}, nil)
	}
	truncated := at
	truncated.Base, truncated.Next, truncated.Reason = 71, 60, record.AdvanceTruncated
	for i, data := range [][]byte{
		block(0, 99), block(1, 49),
		state.Encode(state.Rewind{Rewind: record.Rewind{Topic: "t", TopicID: laneTopic, Base: 100, Next: 70}}),
		block(0, 70),
		state.Encode(state.Advance{Advance: truncated}),
		state.Encode(state.TopicChange{TopicChange: record.TopicChange{Topic: "t", Old: laneTopic, New: record.TopicID{1}}}),
		state.Encode(state.Done{Done: record.Done{Sink: "a", Seq: 8}}),
		state.Encode(state.SinkBack{Name: "a", Cursor: 9, To: 4}),
		state.Encode(state.SinkBack{Name: "a", Cursor: 3, To: 2}), // refused
		state.Encode(state.Done{Done: record.Done{Sink: "a", Seq: 4}}),
	} {
		s.note(&repair.Entry{Index: uint64(i) + 1, Term: 1, Type: raft.LogCommand, Data: data})
	}
	first, second := partitionName{"t", 0}, partitionName{"t", 1}
	if diff := cmp.Diff(map[partitionName]int64{first: 0, second: 0}, s.next, cmp.AllowUnexported(partitionName{})); diff != "" {
		t.Error(diff)
	}
	peaks := map[partitionName]int64{}
	for _, l := range s.left {
		peaks[l.partitionName] = max(peaks[l.partitionName], l.next)
	}
	if len(s.left) != 4 || peaks[first] != 100 || peaks[second] != 50 {
		t.Errorf("left offsets %v", s.left)
	}
	if s.cursors["a"] != 5 || s.backs["a"] != 8 {
		t.Errorf("cursors %v, set back at %v", s.cursors, s.backs)
	}
}

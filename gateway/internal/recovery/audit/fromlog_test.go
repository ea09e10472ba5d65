package audit

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
	"forebay/replicate/state"
	filesink "forebay/sinks/file"
)

func viewOf(t *testing.T, entries ...any) []*view {
	t.Helper()
	st := state.New()
	for i, e := range entries {
		must(t, st.Apply(uint64(i+1), state.Encode(e)).Err)
	}
	return []*view{{laneState: st}}
}

func TestOnlyWhatASinkWasGivenIsExpected(t *testing.T) {
	t.Chdir(t.TempDir())
	dir, _ := filepath.Abs(".")
	must(t, os.WriteFile("f.toml", []byte("node.dataDir = '"+dir+"/data'\nsinks.s.file.dir = '"+dir+"/out'\n"+
		"receiver.kafka = { brokers = ['127.0.0.1:1'], topics = ['a', 'b'] }\n"), 0o600))
	file, err := config.Load("f.toml", config.BuiltIn(filesink.Kind()))
	must(t, err)
	done := func(seq uint64) state.Done {
		return state.Done{Term: 1, Keeps: true, Done: record.Done{Sink: "s", Seq: seq}}
	}
	// The sink starts at batch 2, had offset 20 before, changes its topic, and is rewound to 4.
	log := []any{
		state.Form{Gateway: "g", Node: "n", Lanes: 1, LogID: state.LogID{1}},
		state.Begin{Term: 1},
		state.Void{Term: 1, Seq: 1},
		state.SinkAdd{Name: "s", Newest: true},
		positions.AdoptedValues("s", positions.Offsets{{Topic: "a"}: {Next: 21}})[0],
		state.Set{Key: "topics/s", Value: `[{"from":2,"topics":["a"]},{"from":3,"topics":["b"]}]`},
		state.Void{Term: 1, Seq: 4},
		done(2), done(3), done(4),
		state.SinkBack{Name: "s", Term: 1, Cursor: 5, To: 4},
	}
	views := viewOf(t, log...)
	s := newLogSource(t.Context(), &logPass{audit: &audit{Config: Config{File: file}, views: views}}, "s")
	defer s.close()
	for seq := uint64(1); seq <= 4; seq++ {
		if d := s.deliveryOf(record.BatchID{Seq: seq}); d != nil {
			for i, topic := range []string{"a", "a", "b"} {
				must(t, d.record(t.Context(), &record.Record{Topic: topic, Offset: int64(seq)*10 + int64(i)}))
			}
		}
	}
	var got []int64
	must(t, s.comparison.(*offsetComparison).items.Drain(t.Context(), func(it item) error { got = append(got, it.offset); return nil }))
	if !slices.Equal(got, []int64{21, 32}) || s.excused.count != [reasons]int64{beforeStart: 1, notDelivered: 1, adoptedRecord: 1} {
		t.Errorf("it expects offsets %v, and leaves out %+v", got, s.excused.count)
	}
	if before := viewOf(t, log[:len(log)-1]...); !wentBack(before, views) || wentBack(views, before) {
		t.Error("a rewind during an audit is not told from a delivery")
	}

	// The file of a run has the name of its last batch, and is compared whole or not at all.
	gathered := viewOf(t, append(log[:7:7], state.Run{Sink: "s", Term: 1, First: 2, Last: 4}, done(4))...)
	s = newLogSource(t.Context(), &logPass{audit: &audit{Config: Config{File: file}, views: gathered}}, "s")
	defer s.close()
	if s.deliveryOf(record.BatchID{Seq: 3}) != nil || s.excused.count[partialRun] != 1 {
		t.Error("the end of a run is compared with its whole file")
	}
	for seq := uint64(2); seq <= 4; seq++ {
		if d := s.deliveryOf(record.BatchID{Seq: seq}); d == nil || d.batch.Seq != 4 {
			t.Errorf("batch %d is expected as %+v", seq, d)
		}
	}
}

func wentBack(then, now []*view) bool {
	epoch := epochOf(then[0], "s")
	return epoch.checkUnchanged(now[0], "s") != nil
}

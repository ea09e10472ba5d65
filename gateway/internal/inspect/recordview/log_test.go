package recordview

import (
	"context"
	"testing"

	"forebay/gateway/internal/config"
	"forebay/internal/record"
	"forebay/replicate/state"
)

// at0 lies in the past, because a search for a period that ends in the future includes the open batch.
const at0 = 1_700_000_000_000

var topicID = record.TopicID{1}

// memoryLog is a node of one lane: the real state machine, with its entries in memory.
type memoryLog struct {
	*state.State
	t       *testing.T
	entries [][]byte
	reads   int
	sinks   Sinks
	// registries may be nil.
	registries map[string]config.Registry
}

// newLog has the topic "t", whose partitions begin at offset 10.
func newLog(t *testing.T, partitions int32) *memoryLog {
	t.Helper()
	l := &memoryLog{State: state.New(), t: t, sinks: Sinks{}}
	bases := state.Bases{At: at0}
	for p := range partitions {
		bases.Bases = append(bases.Bases, record.Base{Topic: "t", TopicID: topicID, Partition: p, Next: 10})
	}
	l.apply(state.Form{LogID: state.LogID{1}, Gateway: "g", Lanes: 1, Node: "n1", At: at0}, state.Begin{Term: 1, Node: "n1", At: at0}, bases)
	return l
}

func (l *memoryLog) Leader() string       { return "n1" }
func (l *memoryLog) Logs() ([]Log, error) { return []Log{l}, nil }
func (l *memoryLog) Configured() Sinks    { return l.sinks }

func (l *memoryLog) Registries() map[string]config.Registry { return l.registries }

func (l *memoryLog) EntryReader(context.Context) state.Fetch {
	return func(index uint64) ([]byte, error) {
		l.reads++
		if index < l.Floor() {
			return nil, record.ErrReleased
		}
		return l.entries[index-1], nil
	}
}

// apply takes entries, encoded or not.
func (l *memoryLog) apply(entries ...any) {
	l.t.Helper()
	for _, e := range entries {
		data, encoded := e.([]byte)
		if !encoded {
			data = state.Encode(e)
		}
		l.entries = append(l.entries, data)
		if err := l.Apply(uint64(len(l.entries)), data).Err; err != nil {
			l.t.Fatalf("%T: %v", e, err)
		}
	}
}

// block seals the next n records of each partition.
func (l *memoryLog) block(n int64, size int, partitions ...int32) []byte {
	l.t.Helper()
	var runs []*record.Buffer
	for _, p := range partitions {
		at, _ := l.Position("t", p)
		run := new(record.Buffer)
		run.Reset("t", topicID, p, at.Next)
		for i := range n {
			if err := run.Append(&record.Record{Offset: at.Next + i, Value: make([]byte, size)}); err != nil {
				l.t.Fatal(err)
			}
		}
		runs = append(runs, run)
	}
	return record.NewSealer(record.None).Seal(runs, nil)
}

func (l *memoryLog) cut() state.Cut { return state.Cut{Term: 1, Seq: l.LastSeq() + 1, At: at0} }

func (l *memoryLog) addSink(name string, c config.Sink) {
	l.sinks[name] = &c
	l.apply(state.SinkAdd{Name: name, Newest: true, At: at0})
}

func (l *memoryLog) done(seq uint64, names ...string) {
	for _, name := range names {
		l.apply(state.Done{Term: 1, Keeps: true, Done: record.Done{Sink: name, Seq: seq, DoneAt: at0}})
	}
}

package destinations

import (
	"context"
	"testing"

	"forebay/internal/record"
	"forebay/sinks"
)

// oneSinkLog has a sink's cursor and its holders.
type oneSinkLog struct {
	cursor  uint64
	held    string
	entries int
}

func (l *oneSinkLog) Sink(string) (record.SinkState, bool) {
	return record.SinkState{Cursor: l.cursor}, true
}
func (l *oneSinkLog) Value(string) (string, bool) { return l.held, true }

func (l *oneSinkLog) set(_ context.Context, _, value string) error {
	l.held, l.entries = value, l.entries+1
	return nil
}

// thrifty asks to keep no mark if its batch is empty.
type thrifty struct {
	sinks.Sink
	empty bool
}

func (s thrifty) Deliver(ctx context.Context, b record.Batch, _ sinks.Settle) error {
	if s.empty && b.Unmarked != nil {
		return b.Unmarked(ctx)
	}
	return nil
}

func TestOnlyEmptyBatchesGoUnmarked(t *testing.T) {
	log := &oneSinkLog{held: `{"by":"here"}`}
	u := unmarked{lane: log, set: log.set}
	for _, step := range []struct {
		what           string
		cursor, seq    uint64
		empty, allowed bool
		want           uint64
		entries        int
	}{
		{"beside a node of 0.3", 1, 1, true, false, 0, 0},
		{"records", 2, 2, false, true, 0, 0},
		{"an empty run", 3, 5, true, true, 3, 1},
		{"a late attempt with records", 6, 2, false, true, 3, 1},
		{"a further empty batch", 6, 6, true, true, 3, 1},
		{"records again", 7, 7, false, true, 0, 2},
		{"a late empty attempt", 7, 6, true, true, 0, 2},
	} {
		log.cursor = step.cursor
		err := u.deliver(t.Context(), thrifty{empty: step.empty}, record.Batch{ID: record.BatchID{Seq: step.seq}}, nil, step.allowed)
		if h, _ := holdersOf(log, ""); err != nil || h.By != "here" || h.Unmarked != step.want || log.entries != step.entries {
			t.Fatalf("%s: %s after %d entries (%v)", step.what, log.held, log.entries, err)
		}
	}
}

// In a cluster, each node may have a destination of its own.
func TestAFormerHolderIsExcusedFromItsEmptyBatches(t *testing.T) {
	for unmarked, want := range map[uint64]uint64{0: 9, 4: 4} {
		h := holders{By: "n1 dir", Unmarked: unmarked}
		h.handTo("n2 dir", 9)
		if got := h.Others["n1 dir"]; got != want {
			t.Errorf("unmarked from %d: the former holder must have the batches below %d, want %d", unmarked, got, want)
		}
	}
}

package replicate

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/record"
	"forebay/replicate/state"
)

func epochOf(number int32, from int64) record.Epoch {
	return record.Epoch{Topic: "a", TopicID: topicA, Epoch: number, From: from}
}

// TestRewindCutsFirst: the records of the earlier history are a batch of their own. HARD-CASES 38.
func TestRewindCutsFirst(t *testing.T) {
	l := start(t, testConfig(t, t.TempDir(), newMemStore()))
	l.bases("a")
	for number, from := range []int64{0, 3} {
		if err := l.term.SetEpochs(t.Context(), []record.Epoch{epochOf(int32(number), from)}); err != nil {
			t.Fatal(err)
		}
		l.mustAppend(seal(t, "a", from, 3, 10))
	}
	if err := l.term.Rewind(t.Context(), record.Rewind{Topic: "a", TopicID: topicA, Base: 6, Next: 2}); err != nil {
		t.Fatal(err)
	}
	l.mustAppend(seal(t, "a", 2, 2, 10))
	l.cut()
	for batch, want := range [][]int64{{0, 1, 2, 3, 4, 5}, {2, 3}} {
		if diff := cmp.Diff(want, l.mustOffsets(uint64(batch)+1)); diff != "" {
			t.Errorf("batch %d\n%s", batch+1, diff)
		}
	}
	if diff := cmp.Diff([]record.Epoch{epochOf(0, 0)}, l.term.Epochs("a", 0)); diff != "" {
		t.Error(diff)
	}
	if r := l.RewoundAfter(0, 2); len(r) != 1 || r[0].First != 2 || r[0].Last != 5 {
		t.Errorf("rewound %v", r)
	}
	if err := l.term.Rewind(t.Context(), record.Rewind{Topic: "a", TopicID: topicA, Base: 6, Next: 2}); !errors.Is(err, record.ErrRefused) {
		t.Errorf("a rewind from elsewhere: %v", err)
	}
}

// TestSinkGoesBack: batches that a destination has lost are delivered again. HARD-CASES 41 and 44.
func TestSinkGoesBack(t *testing.T) {
	l := start(t, testConfig(t, t.TempDir(), newMemStore()))
	l.bases("a")
	l.addSink("files")
	for i := range int64(3) {
		l.mustAppend(seal(t, "a", 2*i, 2, 10))
		l.cut()
	}
	refused := record.RecordID{Topic: "a", Offset: 3}
	l.done("files", 1)
	if err := l.term.Refuse(t.Context(), "files", 2, true, []record.Refusal{{RecordID: refused, Reason: "why"}}); err != nil {
		t.Fatal(err)
	}
	l.done("files", 2)
	l.done("files", 3)
	if err := l.term.SetSinkBack(t.Context(), "files", 4, 2); err != nil {
		t.Fatal(err)
	}
	if k, _ := l.Sink("files"); k.Cursor != 2 || k.Behind != 2 || k.Delivered != 1 {
		t.Errorf("the sink is %+v", k)
	}
	if diff := cmp.Diff([]record.RecordID{refused}, l.Excluded("files", 2)); diff != "" {
		t.Error(diff)
	}
	k, _ := l.Sink("files")
	if err := l.term.MoveSink(t.Context(), "files", k.Destination, "elsewhere", 1); err != nil {
		t.Fatal(err)
	}
	if k, _ := l.Sink("files"); k.Destination != "elsewhere" || k.Generation != 1 {
		t.Errorf("the sink is %+v", k)
	}
}

// TestAnOlderClusterKeepsItsEntries: until all nodes run 0.3, a done is written in version 1, and
// newer entries wait.
func TestAnOlderClusterKeepsItsEntries(t *testing.T) {
	cfg := testConfig(t, t.TempDir(), newMemStore())
	const older state.Version = 0<<16 | 2
	cfg.Readable = older.Allows
	l := start(t, cfg)
	l.bases("a")
	l.addSink("files")
	l.mustAppend(seal(t, "a", 0, 2, 10))
	l.cut()
	l.done("files", 1)
	for what, err := range map[string]error{
		"epochs":    l.term.SetEpochs(t.Context(), []record.Epoch{epochOf(1, 2)}),
		"rewind":    l.term.Rewind(t.Context(), record.Rewind{Topic: "a", TopicID: topicA, Base: 2, Next: 1}),
		"sink back": l.term.SetSinkBack(t.Context(), "files", 2, 1),
		"move":      l.term.MoveSink(t.Context(), "files", "", "elsewhere", 1),
	} {
		if !errors.Is(err, state.ErrTooNew) {
			t.Errorf("%s: %v", what, err)
		}
	}
	if err := older.Allows(marshal(l)); err != nil {
		t.Error(err)
	}
}

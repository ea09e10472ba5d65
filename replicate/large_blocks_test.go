package replicate

import (
	"bytes"
	"testing"

	"forebay/internal/record"
)

// squeezed makes a block of one large record that compresses into a single entry.
func squeezed(t *testing.T, topic string, offset int64) []byte {
	t.Helper()
	run := new(record.Buffer)
	run.Reset(topic, topicA, 0, offset)
	if err := run.Append(&record.Record{Offset: offset, Value: bytes.Repeat([]byte("x"), record.LargeBytes)}); err != nil {
		t.Fatal(err)
	}
	return record.NewSealer(record.S2).Seal([]*record.Buffer{run}, nil)
}

func (l *lane) wantLargest(seq uint64, sink string, want int64, topics ...string) {
	l.t.Helper()
	if got := l.term.LargestBlock(l.t.Context(), seq, sink, record.SelectTopics(topics)); got != want {
		l.t.Errorf("batch %d, sink %s, topics %q: the largest block has %d bytes, want %d", seq, sink, topics, got, want)
	}
}

func TestLargeBlocksAreKnownBeforeTheyAreRead(t *testing.T) {
	const split = record.LargeBytes + 100
	store := &countingStore{memStore: newMemStore()}
	l := start(t, testConfig(t, t.TempDir(), store))
	l.bases("small", "squeezed", "split")
	l.addSink("one")
	for offset := range int64(5) {
		l.mustAppend(seal(t, "small", offset, 1, record.LargeBytes/4))
	}
	ordinary := l.cut()
	l.mustAppend(squeezed(t, "squeezed", 0))
	l.mustAppend(seal(t, "split", 0, 1, split-len("k")))
	l.mustAppend(seal(t, "small", 5, 1, 10))
	large := l.cut()
	check := func() (reads int64) {
		before := store.reads.Load()
		l.wantLargest(ordinary, "one", 0)
		l.wantLargest(large, "one", split)
		l.wantLargest(large, "one", record.LargeBytes, "squeezed")
		l.wantLargest(large, "one", 0, "small")
		return store.reads.Load() - before
	}
	if reads := check(); reads != 0 {
		t.Errorf("entries that this process has applied were read %d times", reads)
	}
	l.machine.large.restore(l.machine.applied.Load()) // as at a start from a snapshot
	check()
	if reads := check(); reads != 0 {
		t.Errorf("batches that were scanned before took %d more reads", reads)
	}
}

func TestTheOpenBatchIsNotReadBeyondALargeBlock(t *testing.T) {
	for _, restarted := range []bool{false, true} {
		l := start(t, testConfig(t, t.TempDir(), newMemStore()))
		l.bases("a")
		l.mustAppend(seal(t, "a", 0, 1, 10))
		l.mustAppend(squeezed(t, "a", 1))
		l.mustAppend(seal(t, "a", 2, 1, 10))
		if restarted {
			l.machine.large.restore(l.machine.applied.Load())
		}
		read := 0
		count := func(*record.Record) error { read++; return nil }
		soFar, err := l.term.ReadOpen(t.Context(), 1, record.ReadSoFar{}, nil, count)
		if err != nil || read != 1 || !soFar.Stopped {
			t.Fatalf("%d records were read before the cut, want 1: %+v, %v", read, soFar, err)
		}
		l.must(l.term.Read(t.Context(), l.cut(), soFar, nil, count))
		if read != 3 {
			t.Errorf("%d records were read, want 3", read)
		}
	}
}

func TestALargeLetterCountsForItsRecipient(t *testing.T) {
	l := start(t, testConfig(t, t.TempDir(), newMemStore()))
	l.bases("a")
	l.addSink("from")
	l.addSink("to")
	l.mustAppend(squeezed(t, "a", 0))
	l.must(l.term.Send(t.Context(), "from", l.cut(), "to", []record.Refusal{refusal(0)}))
	seq := l.cut()
	l.wantLargest(seq, "to", record.LargeBytes)
	l.wantLargest(seq, "from", 0)
}

func TestALargeBlockOfOtherTopicsIsNotJoined(t *testing.T) {
	l := start(t, testConfig(t, t.TempDir(), newMemStore()))
	l.bases("a", "b")
	l.mustAppend(seal(t, "a", 0, 1, 2<<20))
	l.mustAppend(seal(t, "b", 0, 1, 10))
	seq := l.cut()
	layout, _ := l.Layout(seq)
	r, release := l.term.newReader(t.Context(), record.ReadSoFar{}, record.SelectTopics([]string{"b"}), nil)
	defer release()
	l.must(layout.Blocks(r.fetch, func(indexes []uint64, _ []byte) error {
		if len(indexes) > 1 {
			t.Error("the parts of an unwanted block were joined")
		}
		return nil
	}))
	l.must(l.term.Read(t.Context(), seq, record.ReadSoFar{}, r.want, func(*record.Record) error { return nil }))
}

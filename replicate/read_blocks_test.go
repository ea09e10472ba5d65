package replicate

import (
	"bytes"
	"errors"
	"fmt"
	"sync"
	"testing"

	"forebay/internal/record"
)

// blockOfTopics makes a block with one record of each topic. The value repeats the topic and the offset.
func blockOfTopics(t *testing.T, method record.Compression, offset int64, topics ...string) []byte {
	t.Helper()
	var runs []*record.Buffer
	for _, topic := range topics {
		run := new(record.Buffer)
		run.Reset(topic, topicA, 0, offset)
		if err := run.Append(&record.Record{Offset: offset, Value: repetitive(topic, offset)}); err != nil {
			t.Fatal(err)
		}
		runs = append(runs, run)
	}
	return record.NewSealer(method).Seal(runs, nil)
}

func repetitive(topic string, offset int64) []byte {
	return bytes.Repeat(fmt.Append(nil, topic, offset), 500)
}

// The cache holds a few blocks or all. Each reader spoils its records, as a careless sink might.
func TestSinksShareTheirBlocks(t *testing.T) {
	const blocks = 40
	for _, size := range []int64{16 << 10, 1 << 20} {
		store := &countingStore{memStore: newMemStore()}
		cfg := testConfig(t, t.TempDir(), store)
		cfg.ReadCacheBytes = size
		l := start(t, cfg)
		l.bases("a", "b", "c")
		l.addSink("one")
		l.addSink("two")
		for offset := range int64(blocks) {
			l.mustAppend(blockOfTopics(t, []record.Compression{record.S2, record.None}[offset%2], offset, "a", "b"))
		}
		l.mustAppend(blockOfTopics(t, record.S2, 0, "c"))
		seq := l.cut()
		read := func(want int, topics ...string) {
			got := 0
			err := l.term.Read(t.Context(), seq, record.ReadSoFar{}, record.SelectTopics(topics), func(rec *record.Record) error {
				if !bytes.Equal(rec.Value, repetitive(rec.Topic, rec.Offset)) {
					return fmt.Errorf("%s@%d has %.20q", rec.Topic, rec.Offset, rec.Value)
				}
				clear(rec.Value)
				got++
				return nil
			})
			if err != nil || got != want {
				t.Errorf("topics %q: %d records, want %d: %v", topics, got, want, err)
			}
		}
		var readers sync.WaitGroup
		for range 3 {
			readers.Go(func() { read(2*blocks + 1) })
			readers.Go(func() { read(blocks, "b") })
			readers.Go(func() { read(blocks+1, "a", "c") })
		}
		readers.Wait()
		before := store.reads.Load()
		read(1, "c")
		read(2*blocks + 1)
		if reads := store.reads.Load() - before; size == 1<<20 && reads != blocks/2 {
			t.Errorf("the log was read %d times, but only the plain blocks require that", reads)
		}
	}
}

func TestACachedReadEndsWithItsTerm(t *testing.T) {
	cfg := testConfig(t, t.TempDir(), newMemStore())
	cfg.ReadCacheBytes = 1 << 20
	l := start(t, cfg)
	l.bases("a")
	l.addSink("one")
	l.addSink("two")
	l.mustAppend(blockOfTopics(t, record.S2, 0, "a"))
	seq, term := l.cut(), l.term
	read := func(topic string, result error) error {
		return term.Read(t.Context(), seq, record.ReadSoFar{}, record.SelectTopics([]string{topic}), func(*record.Record) error { return result })
	}
	if err := read("a", nil); err != nil {
		t.Fatal(err)
	}
	if failure := errors.New("the sink has failed"); !errors.Is(read("a", failure), failure) {
		t.Error("the read does not return the sink's error")
	}
	term.end(record.ErrLeadLost)
	for _, topic := range []string{"a", "b"} {
		if err := read(topic, nil); !errors.Is(err, record.ErrLeadLost) {
			t.Errorf("the read of topic %s ends with %v", topic, err)
		}
	}
}

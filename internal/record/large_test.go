package record_test

import (
	"bytes"
	"runtime"
	"testing"

	"forebay/internal/record"
)

func TestWhichBlocksAreLarge(t *testing.T) {
	posted := &record.Posted{}
	for name, tt := range map[string]struct {
		block record.Summary
		want  int64
	}{
		"a record below the bound":        {record.Summary{Records: 1, Bytes: 4<<20 - 1}, 0},
		"a large record among small ones": {record.Summary{Records: 1000, Bytes: 4 << 20}, 4 << 20},
		"a request of small records":      {record.Summary{Records: 1000, Bytes: 8 << 20, Posted: posted}, 0},
		"a request of a large record":     {record.Summary{Records: 1, Bytes: 8 << 20, Posted: posted}, 8 << 20},
		"a very large request":            {record.Summary{Records: 100_000, Bytes: 9 << 20, Posted: posted}, 9 << 20},
	} {
		if got := tt.block.LargeSize(); got != tt.want {
			t.Errorf("%s: %d, want %d", name, got, tt.want)
		}
	}
}

// Each reader keeps pointing at its last record, as the mapping of an idle sink does.
func TestIdleReadersKeepOneLargeBufferBetweenThem(t *testing.T) {
	value := bytes.Repeat([]byte("x"), record.LargeBytes+1)
	var run record.Buffer
	run.Reset("t", record.TopicID{}, 0, 0)
	if err := run.Append(&record.Record{Value: value}); err != nil {
		t.Fatal(err)
	}
	block := record.NewSealer(record.S2).Seal([]*record.Buffer{&run}, nil)
	kept := map[*byte]bool{}
	for range 4 {
		var (
			d   record.Decoder
			rec record.Record
		)
		if err := d.Open(block, nil); err != nil {
			t.Fatal(err)
		}
		if _, err := d.Next(&rec); err != nil || !bytes.Equal(rec.Value, value) {
			t.Fatalf("the record is not as it was written: %v", err)
		}
		kept[&rec.Value[0]] = true
		d.Close()
		runtime.GC()
	}
	if len(kept) != 1 {
		t.Errorf("the readers keep %d buffers alive, want 1", len(kept))
	}
}

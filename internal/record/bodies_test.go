package record

import (
	"bytes"
	"testing"
)

// The second reader gets no stored body, so only the cache can serve it.
func TestACachedBodyIsNotDecompressedAgain(t *testing.T) {
	value := bytes.Repeat([]byte("value"), 500)
	var run Buffer
	run.Reset("a", TopicID{}, 0, 0)
	if err := run.Append(&Record{Value: value}); err != nil {
		t.Fatal(err)
	}
	block := NewSealer(S2).Seal([]*Buffer{&run}, nil)
	head, err := SummaryLength(block)
	if err != nil {
		t.Fatal(err)
	}
	cache := NewBodyCache(1 << 20)
	for _, given := range [][]byte{block, block[:head]} {
		var d Decoder
		var rec Record
		if err := cache.Open(&d, 1, given, nil); err != nil {
			t.Fatal(err)
		}
		if _, err := d.Next(&rec); err != nil || !bytes.Equal(rec.Value, value) {
			t.Fatalf("read %.20q: %v", rec.Value, err)
		}
	}
}

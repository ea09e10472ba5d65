package record

import (
	"bytes"
	"strconv"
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

func TestReadersShareTheHeaderOfABlockWithManyTopics(t *testing.T) {
	seal := func(offset int64) []byte {
		var runs []*Buffer
		for topic := range minKeptSpans {
			run := new(Buffer)
			run.Reset(strconv.Itoa(topic), TopicID{}, 0, offset)
			if err := run.Append(&Record{Offset: offset, Value: []byte{byte(topic)}}); err != nil {
				t.Fatal(err)
			}
			runs = append(runs, run)
		}
		return NewSealer(S2).Seal(runs, nil)
	}
	cache := NewBodyCache(1 << 20)
	for _, key := range []uint64{1, 1 + uint64(len(cache.headers)), 1} { // these keys share a slot
		block := seal(int64(key))
		first, err := cache.Summary(key, block)
		if err != nil {
			t.Fatal(err)
		}
		for topic := range minKeptSpans {
			var d Decoder
			var rec Record
			if err := cache.Open(&d, key, block, SelectTopics([]string{strconv.Itoa(topic)})); err != nil {
				t.Fatal(err)
			}
			if &d.Summary().Spans[0] != &first.Spans[0] {
				t.Error("the header was parsed again")
			}
			if _, err := d.Next(&rec); err != nil || rec.Offset != int64(key) || !bytes.Equal(rec.Value, []byte{byte(topic)}) {
				t.Fatalf("topic %d of block %d has the record %+v: %v", topic, key, rec, err)
			}
		}
	}
}

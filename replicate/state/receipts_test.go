package state

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"forebay/internal/record"
)

const postedTopic, testWindow = "web:events", 1000

// postedLog returns a log that knows the posted topic.
func postedLog(t testing.TB) *log {
	l := newLog(t)
	l.ok(Bases{Bases: []record.Base{{Topic: postedTopic, TopicID: record.PostedTopicID()}}, At: at0})
	return l
}

// post returns a block with the value once for each key. It continues the log's offsets.
func (l *log) post(receiver string, clock int64, value []byte, keys ...byte) []byte {
	l.t.Helper()
	at, _ := l.s.Position(postedTopic, 0)
	var run record.Buffer
	run.Reset(postedTopic, at.TopicID, 0, at.Next)
	posted := &record.Posted{Receiver: receiver, Clock: clock, Window: testWindow}
	for i, key := range keys {
		if err := run.Append(&record.Record{Offset: at.Next + int64(i), Value: value}); err != nil {
			l.t.Fatal(err)
		}
		posted.Receipts = append(posted.Receipts, record.Receipt{Key: record.PostKey{key}, Digest: 1<<63 + uint64(key), First: at.Next + int64(i)})
	}
	return record.NewSealer(record.None).Seal([]*record.Buffer{&run}, posted)
}

func TestAKeyCountsOnceWithinItsWindow(t *testing.T) {
	l := postedLog(t)
	l.ok(l.post("web", 100, nil, 1, 2))
	l.no(l.post("web", 101, nil, 3, 2), "idempotency key")
	l.no(l.post("web", 101, nil, 3, 3), "idempotency key")
	l.ok(l.post("other", 600, nil, 1))
	l.restart()
	at := &record.Posted{Receiver: "web", Clock: 1099, Window: testWindow}
	if got, ok := l.s.Receipt(at, record.PostKey{2}); !ok || got.First != 1 || got.Digest != 1<<63+2 {
		t.Errorf("the receipt is %+v, %t", got, ok)
	}
	if count, next := l.s.Receipts(at); count != 2 || next != 1 {
		t.Errorf("%d keys count, the oldest for %d ms more", count, next)
	}
	l.no(l.post("web", 1099, nil, 1), "idempotency key")
	l.ok(l.post("web", 1100, nil, 1))
	l.ok(l.post("web", 5, nil, 4)) // a clock that is behind does not make a key older
	l.no(l.post("web", 2099, nil, 4), "idempotency key")
	l.ok(l.post("web", 2099, nil, 5))
	l.ok(l.post("web", 2100, nil, 6))
	l.no(l.post("web", 2100, nil, 5), "idempotency key")
	if w := l.s.receipts.windows; len(w) != 1 || len(w["web"].list) != 2 || len(w["web"].places) != 2 {
		t.Errorf("expired keys are kept: %+v", w)
	}
	l.cut()
	if got := l.read(1); len(got) != 7 {
		t.Errorf("the batch has %v", got)
	}
}

func TestALargePostIsAllOrNothing(t *testing.T) {
	l := postedLog(t)
	parts := func(fill, key byte) [][]byte {
		return record.Split(l.post("web", 1, bytes.Repeat([]byte{fill}, record.MaxEntry), key))
	}
	first, second := parts('a', 1), parts('b', 1)
	l.ok(first[0])
	l.restart()
	if _, known := l.s.Receipt(&record.Posted{Receiver: "web", Window: testWindow}, record.PostKey{1}); known || l.s.Open().Records > 0 {
		t.Fatal("half a post counts")
	}
	l.no(second[1], "a different block") // it has the same spans
	l.ok(Begin{Term: l.s.Term() + 1, Node: "n2", At: at0})
	l.no(first[1], "has no preceding part")
	l.ok(second[0])
	l.ok(second[1])
	l.no(parts('b', 1)[0], "idempotency key")
	l.cut()
	if got := l.read(1); len(got) != 1 {
		t.Errorf("the batch has %v", got)
	}
}

func TestPostedOffsetsAreNotUsedAgainAfterALoss(t *testing.T) {
	l := postedLog(t)
	l.ok(l.post("web", 1, nil, 1))
	l.ok(Skip{Term: l.s.Term(), Seq: 10, At: at0})
	l.ok(l.post("web", 2, nil, 2))
	l.cut()
	info, _ := l.s.Batch(11)
	want := []record.Range{{Topic: postedTopic}, {Topic: postedTopic, First: postedLeap + 1, Last: postedLeap + 1}}
	if !slices.Equal(info.Ranges, want) {
		t.Errorf("the batch has %v", info.Ranges)
	}
}

func TestPostsWaitForTheirVersion(t *testing.T) {
	l := postedLog(t)
	block := l.post("web", 7, []byte("value"), 1, 2)
	l.ok(golden(t, "posted-block.bin", block))
	snapshot := golden(t, "posted-snapshot.bin", l.s.Marshal(nil))
	if _, err := Unmarshal(snapshot); err != nil || snapshot[4] != snapshotReceipts {
		t.Errorf("snapshot of version %d: %v", snapshot[4], err)
	}
	part := record.Split(l.post("web", 7, make([]byte, record.MaxEntry), 3))[1]
	for _, data := range [][]byte{block, part, snapshot} {
		if !errors.Is(v02.Allows(data), ErrTooNew) || v03.Allows(data) != nil {
			t.Errorf("%x… is said to be of version %s", data[:5], Since(data))
		}
	}
}

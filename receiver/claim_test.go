package receiver

import (
	"encoding/binary"
	"runtime"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/record"
)

// plainBatch returns an uncompressed batch in wire format. Each value has size bytes.
func plainBatch(records, size int) []byte {
	var body []byte
	for i := range records {
		body = append(body, wireRecords(kmsg.Record{OffsetDelta: int32(i), Key: []byte("key"), Value: make([]byte, size)})...)
	}
	return wireBatch(kmsg.RecordBatch{
		Magic: 2, LastOffsetDelta: int32(records - 1), FirstTimestamp: 1_763_700_000_123, ProducerID: -1,
		NumRecords: int32(records), Records: body,
	})
}

// renumber sets the first offset of a batch. The checksum does not cover that field.
func renumber(batch []byte, first int64) { binary.BigEndian.PutUint64(batch, uint64(first)) }

// TestAQuietClaimKeepsNoAnswer: an idle claim must release its last record. A record keeps its
// whole fetch response in memory, and a response may hold hundreds of partitions.
func TestAQuietClaimKeepsNoAnswer(t *testing.T) {
	c, ctx := loneClaim(t)
	freed := make(chan struct{})
	func() {
		set := plainBatch(3, 1<<20)
		runtime.AddCleanup(&set[0], func(struct{}) { close(freed) }, struct{}{})
		part := kmsg.NewFetchResponseTopicPartition()
		part.RecordBatches = set
		c.feed.add(&part, nil, c.s.began)
		in, _ := c.feed.take()
		if err := c.takeChunk(ctx, in); err != nil || c.next != 3 {
			t.Fatalf("next is %d, %v", c.next, err)
		}
	}()
	poll(t, "the answer to be let go", func() bool {
		runtime.GC()
		select {
		case <-freed:
			return true
		default:
			return false
		}
	}, func(gone bool) bool { return gone })
}

// TestAnEndOfEmptiedBatches: compaction may remove all records of a partition's last batches and
// leave their headers. The log advances over them, and the lag falls to 0.
func TestAnEndOfEmptiedBatches(t *testing.T) {
	c, ctx := loneClaim(t)
	l := c.offsetLog.(scope).Log.(swallow).memLog
	l.set(func() { l.positions[c.key] = record.Position{} })
	emptied := kmsg.RecordBatch{Magic: 2, LastOffsetDelta: 41, ProducerID: -1, PartitionLeaderEpoch: 3}
	set := wireBatch(emptied)
	part := kmsg.NewFetchResponseTopicPartition()
	part.RecordBatches = set
	c.feed.add(&part, nil, c.s.began)
	in, _ := c.feed.take()
	if err := c.takeChunk(ctx, in); err != nil {
		t.Fatal(err)
	}
	if err := c.advanceOverHoles(ctx); err != nil {
		t.Fatal(err)
	}
	if pos, _ := l.Position("a", 0); pos.Next != 42 || len(l.advances) != 1 || l.advances[0].Reason != record.AdvanceControl {
		t.Errorf("the log is at %d, after %+v", pos.Next, l.advances)
	}
	// The next leader is asked about the newest epoch. That must be the epoch of the empty
	// batches, or they would seem lost.
	if known := l.Epochs("a", 0); len(known) != 1 || known[0].Epoch != 3 || known[0].From != 0 {
		t.Errorf("the log knows the epochs %+v", known)
	}
}

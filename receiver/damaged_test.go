package receiver

import (
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/receiver/recordset"
)

// Positions of the lowest bytes of a batch's fields.
const (
	lowAttributes = 22
	lowLastDelta  = 26
)

// threeBatches returns the batches of offsets 0 to 2, 3 to 5 and 6 to 8.
func threeBatches() (batches [][]byte) {
	for i := range int64(3) {
		batches = append(batches, plainBatch(3, 10))
		renumber(batches[i], 3*i)
	}
	return batches
}

// serveAsStored answers the fetches of a topic's only partition from batches, without checking
// them. Like Kafka, it starts at the first batch whose header says that it reaches the offset.
func (b *broker) serveAsStored(batches [][]byte, end int64) {
	b.k.ControlKey(int16(kmsg.Fetch), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		b.k.KeepControl()
		req := kreq.(*kmsg.FetchRequest)
		if len(req.Topics) == 0 || req.Topics[0].Partitions[0].FetchOffset >= end {
			return nil, nil, false
		}
		topic := req.Topics[0]
		first := slices.IndexFunc(batches, func(batch []byte) bool {
			last := int64(binary.BigEndian.Uint64(batch)) + int64(int32(binary.BigEndian.Uint32(batch[23:])))
			return last >= topic.Partitions[0].FetchOffset
		})
		part := kmsg.NewFetchResponseTopicPartition()
		part.HighWatermark, part.LastStableOffset, part.RecordBatches = end, end, slices.Concat(batches[first:]...)
		resp := req.ResponseKind().(*kmsg.FetchResponse)
		resp.Topics = []kmsg.FetchResponseTopic{{Topic: topic.Topic, TopicID: topic.TopicID, Partitions: []kmsg.FetchResponseTopicPartition{part}}}
		return resp, nil, true
	})
}

// TestAWrongChecksumBlocksExactlyItsBatch: the damaged header says that the batch ends beyond the
// partition's end. So the broker sends the batch again after the skip, and the claim must ignore
// it.
func TestAWrongChecksumBlocksExactlyItsBatch(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "a")
	b.produce(numbered("a", 1, 0, 9)...)
	batches := threeBatches()
	batches[1][lowLastDelta] ^= 0x40
	b.serveAsStored(batches, 9)
	l := newMemLog(t)
	r := start(t, b.config("a"), l)
	s := r.awaitStatus("the batch to be found", func(s Status) bool { return s.partition("a", 0).State == StateBlocked })
	if p := s.partition("a", 0); !strings.Contains(p.Detail, "checksum") || p.Blocking != 3 || p.BlockingLast != 5 {
		t.Fatalf("%+v", p)
	}
	if a := r.skip(t, "a", 0); a.Base != 3 || a.Next != 6 {
		t.Fatalf("the skip passed %+v", a)
	}
	l.await("what lies behind it", func() bool { return l.total() == 6 })
	b.produce(numbered("a", 1, 9, 2)...)
	l.await("what comes later", func() bool { return l.total() == 8 })
}

// TestAWrongChecksumHoldsItsPartitionAlone: one broker leads both partitions.
func TestAWrongChecksumHoldsItsPartitionAlone(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 2, "a")
	damaged := plainBatch(10, 10)
	damaged[len(damaged)-2] ^= 1 // in the last value
	b.answerFetches(func(_ *kmsg.FetchRequest, part *fetched) { part.RecordBatches = damaged })
	l := newMemLog(t)
	r := start(t, b.config("a"), l)
	r.awaitStatus("the batch to be found", func(s Status) bool { return s.partition("a", 0).State == StateBlocked })
	awaitMore(l)
	s := r.Status()
	if p := s.partition("a", 0); p.State != StateBlocked || !strings.Contains(p.Detail, "checksum") || p.Next != 0 {
		t.Errorf("the damaged partition: %+v", p)
	}
	if p := s.partition("a", 1); p.State != StateConsuming {
		t.Errorf("the other partition: %+v", p)
	}
	if a := r.skip(t, "a", 0); a.Base != 0 || a.Next != 10 {
		t.Fatalf("the skip passed %+v", a)
	}
	l.await("what lies behind it", func() bool { return len(l.records[partKey("a", 0)]) == 10 })
	awaitMore(l)
}

// TestNoBatchIsDroppedOnADamagedHeader damages the header fields that can make a claim drop a
// batch unread. The claim must report the damage instead.
func TestNoBatchIsDroppedOnADamagedHeader(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		at   int
		flip byte
	}{
		"a marker":    {lowAttributes, 0x20},
		"aborted":     {lowAttributes, 0x10},
		"read before": {lowLastDelta, 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cl, ctx := loneClaim(t)
			cl.s.committed = true
			cl.rebase(1)
			set := plainBatch(3, 10)
			set[c.at] ^= c.flip
			if err := cl.takeChunk(ctx, chunk{set: set, aborted: aborted{-1: {0}}}); !errors.Is(err, recordset.ErrCorrupt) {
				t.Errorf("taking it: %v", err)
			}
			if g, next, ok := firstRecord(ctx, append(set, threeBatches()[1]...), 1); next != 1 || (ok && g.timestamp != -1) {
				t.Errorf("a peek passes it: %+v, next is %d", g, next)
			}
		})
	}
}

package receiver

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/record"
)

// comparer plays the broker and the loop for a claim that has read offsets 0 to 9. A comparison
// has just begun.
type comparer struct {
	*claim
	t *testing.T
}

func newComparer(t *testing.T) comparer {
	t.Helper()
	c, _ := loneClaim(t)
	c.next, c.feed.next, c.last = 10, 10, record.Fingerprint{Offset: 9, Hash: 1}
	c.feed.askFor(c.last)
	return comparer{c, t}
}

// answer checks where the next fetch begins, and answers it. It returns the claim's error.
func (c comparer) answer(from int64, part fetched) error {
	c.t.Helper()
	in := c.s.intake
	req, _ := in.request(0, in.feeds, quietFetch)
	if got := req.Topics[0].Partitions[0].FetchOffset; got != from {
		c.t.Fatalf("the fetch begins at %d, want %d", got, from)
	}
	part.LastStableOffset = part.HighWatermark
	resp := &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Topic: "a", Partitions: []fetched{part}}}}
	in.dispatch(&link{fetcher: in.newFetcher(0)}, in.feeds, response{FetchResponse: resp, most: quietFetch, ordered: true})
	if c.feed.awaitsClaim() {
		c.feed.askFor(c.lastRead())
	}
	if got, ok := c.feed.take(); ok {
		defer c.feed.done(got)
		return c.takeChunk(c.t.Context(), got)
	}
	return nil
}

// newRecord is a response with offset 10.
func newRecord(oldest int64) fetched {
	batch := plainBatch(1, 10)
	renumber(batch, 10)
	return fetched{LogStartOffset: oldest, HighWatermark: 11, RecordBatches: batch}
}

// A record in slow tiered storage would make each shared request wait for its whole poll.
func TestAQuietPartitionIsComparedWhenItHasNewRecords(t *testing.T) {
	t.Parallel()
	c := newComparer(t)
	for _, from := range []int64{9, 10, 10} {
		_ = c.answer(from, fetched{HighWatermark: 10})
	}
	_ = c.answer(10, newRecord(0))
	_ = c.answer(9, fetched{HighWatermark: 11})
	err := c.answer(9, fetched{HighWatermark: 11, RecordBatches: plainBatch(11, 10)})
	if !errors.Is(err, errDiverged) || c.next != 10 {
		t.Errorf("the claim is at %d, with the error %v", c.next, err)
	}
}

func TestALastRecordThatExpiredUnseenEndsNoSession(t *testing.T) {
	t.Parallel()
	c := newComparer(t)
	_ = c.answer(9, fetched{ErrorCode: kerr.OffsetOutOfRange.Code})
	_ = c.answer(10, newRecord(10))
	if err := errors.Join(c.answer(10, newRecord(10)), c.s.ctx.Err()); err != nil || c.next != 11 {
		t.Errorf("the claim is at %d, with the error %v", c.next, err)
	}
}

func TestASecondOutOfRangeInAComparisonEndsTheSession(t *testing.T) {
	t.Parallel()
	for _, from := range []int64{9, 10} {
		c, gone := newComparer(t), fetched{ErrorCode: kerr.OffsetOutOfRange.Code}
		_ = c.answer(9, gone)
		if from == 9 {
			_ = c.answer(10, newRecord(-1))
		}
		_ = c.answer(from, gone)
		if c.s.ctx.Err() == nil {
			t.Errorf("the session outlasts the error at offset %d", from)
		}
	}
}

// The advice for a blockage would skip offset 10, which is sound.
func TestDamageInTheComparedBatchBlocksNothing(t *testing.T) {
	t.Parallel()
	c, damaged := newComparer(t), plainBatch(10, 10)
	damaged[len(damaged)-2] ^= 1
	if err := c.answer(9, fetched{HighWatermark: 10, RecordBatches: damaged}); err != nil {
		t.Fatal(err)
	}
	if err := c.answer(10, newRecord(0)); err != nil || c.next != 11 {
		t.Errorf("the claim is at %d, with the error %v", c.next, err)
	}
}

package receiver

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/record"
	"forebay/receiver/recordset"
)

func TestAResponseIsSharedUntilItsLastChunkIsGone(t *testing.T) {
	budget := newFetchBudget(100)
	shared := budget.share(60)
	var feeds [2]*feed
	for i := range feeds {
		feeds[i] = newFeed(partKey("a", int32(i)), record.Position{}, recordset.NoEpoch)
		feeds[i].add(&kmsg.FetchResponseTopicPartition{RecordBatches: plainBatch(1, 1)}, shared, time.Now())
	}
	shared.release()
	taken, _ := feeds[0].take()
	feeds[0].done(taken)
	if budget.share(60) != nil {
		t.Error("a second response is shared beyond the limit")
	}
	feeds[1].restart(0, false)
	if budget.share(100) == nil {
		t.Error("the response still counts after its last chunk")
	}
}

func TestTheWindowGrowsOnlyForClaimsThatRunDry(t *testing.T) {
	const limit = 4 * smallestWindow
	budget := newFetchBudget(limit)
	allowed := func() int64 {
		n := budget.reserve(maxFetch)
		budget.free(n)
		return n
	}
	want := func(when string, window, buffered int64) {
		t.Helper()
		if got := allowed(); got != (window-buffered)/2 {
			t.Errorf("%s, a response may have %d bytes, want %d", when, got, (window-buffered)/2)
		}
	}
	budget.adapt(100, maxFetch)
	budget.adapt(quietFetch, quietFetch)
	want("while the broker has little", smallestWindow, 0)
	for range 3 {
		budget.adapt(maxFetch, maxFetch)
	}
	want("after the claims ran dry", limit, 0)

	budget.buffer(limit / 2)
	for range 10 {
		budget.adapt(maxFetch, maxFetch)
	}
	more := budget.changed()
	if allowed() != 0 {
		t.Error("it reads further ahead of claims that are busy")
	}
	budget.widen()
	select {
	case <-more:
	default:
		t.Error("a larger window wakes no fetcher")
	}
	want("with a cap on each partition", limit, limit/2)
}

func TestAnOverdraftIsBounded(t *testing.T) {
	budget, total := newFetchBudget(800), int64(0)
	budget.buffer(800)
	for range 100 {
		total += budget.overdraw(maxFetch)
	}
	if total != 100 {
		t.Errorf("a full budget of 800 bytes gives %d more", total)
	}
}

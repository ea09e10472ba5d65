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
		feeds[i] = newFeed(key{"a", int32(i)}, record.Position{}, recordset.NoEpoch)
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

package receiver

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/record"
)

func TestAStopPassesTheHolesThatWereRead(t *testing.T) {
	t.Parallel()
	b, l := newBroker(t, 1, "a"), newMemLog(t)
	b.produce(numbered("a", 1, 0, 2)...)
	b.begin(numbered("a", 1, 100, 3)...)(kgo.TryAbort)
	cfg := b.config("a")
	cfg.MetadataRefresh, cfg.CommitInterval, cfg.StopGrace = time.Hour, time.Hour, patience
	r := start(t, cfg, l)
	l.await("the records", func() bool { return l.total() == 2 })
	_, session := r.current()
	f := session.intake.feeds[0]
	poll(t, "the holes to be read", func() bool {
		f.mu.Lock()
		defer f.mu.Unlock()
		return f.next == 6 && f.buffered == 0
	}, func(read bool) bool { return read })
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}
	if at := b.committed("g", "a", 0); at != 6 {
		t.Fatalf("offset %d is committed, want 6", at)
	}
	b.deleteBelow(6)
	b.produce(numbered("a", 1, 2, 2)...)
	start(t, cfg, l)
	l.await("the records after the expired holes", func() bool { return l.total() == 4 })
	onceInOrder(t, l, "a", 4)
}

func TestHolesArePassedWhileMoreOfThemCome(t *testing.T) {
	t.Parallel()
	b, l := newBroker(t, 1, "a"), newMemLog(t)
	b.k.ControlKey(int16(kmsg.Fetch), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		b.k.KeepControl()
		topic := kreq.(*kmsg.FetchRequest).Topics[0]
		at, part := topic.Partitions[0].FetchOffset, kmsg.NewFetchResponseTopicPartition()
		part.HighWatermark = at + 1
		part.RecordBatches = wireBatch(kmsg.RecordBatch{
			Magic: 2, FirstOffset: at, Attributes: attrTransactional, NumRecords: 1, Records: wireRecords(kmsg.Record{}),
		})
		part.AbortedTransactions = []kmsg.FetchResponseTopicPartitionAbortedTransaction{{}}
		resp := kreq.ResponseKind().(*kmsg.FetchResponse)
		resp.Topics = []kmsg.FetchResponseTopic{{Topic: topic.Topic, TopicID: topic.TopicID, Partitions: []fetched{part}}}
		return resp, nil, true
	})
	cfg := b.config("a")
	cfg.MetadataRefresh = time.Hour
	start(t, cfg, l)
	l.await("several advances", func() bool { return len(l.advances) > 2 && l.advances[2].Reason == record.AdvanceControl })
	onceInOrder(t, l, "a", 0)
}

// Records that the log has not accepted lie before the holes. A stop must not pass them.
func TestHolesWaitForTheRecordsBeforeThem(t *testing.T) {
	t.Parallel()
	c, ctx := loneClaim(t)
	l := c.offsetLog.(scope).Log.(swallow).memLog
	l.set(func() { l.positions[c.key] = record.Position{} })
	emptied := wireBatch(kmsg.RecordBatch{Magic: 2, FirstOffset: 3, ProducerID: -1})
	if err := c.takeChunk(ctx, chunk{set: append(plainBatch(3, 1), emptied...)}); err != nil {
		t.Fatal(err)
	}
	poll(t, "the block", c.empty, func(sealed bool) bool { return sealed })
	if err := c.advanceOverHoles(ctx); err != nil || len(l.advances) > 0 {
		t.Errorf("advances %+v, %v", l.advances, err)
	}
}

package receiver

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/receiver/internal/kafkaconn"
	"forebay/receiver/internal/rate"
)

// backlogs serves each partition as copies of one batch, within a request's limits as Kafka does.
// The last partition is quiet: it has batches of one record.
type backlogs struct {
	*broker
	mu   sync.Mutex
	ends []int64
	sent int // bytes

	shortAndEmpty atomic.Int64 // requests
}

const (
	endless      = 1 << 40
	backlogValue = 100 // bytes
)

func newBacklogs(t *testing.T, partitions, perBatch int, codec kgo.CompressionCodecType) *backlogs {
	t.Helper()
	b := &backlogs{broker: newBroker(t, int32(partitions+1), "a"), ends: make([]int64, partitions+1)}
	var header kmsg.RecordBatch
	if err := header.ReadFrom(plainBatch(perBatch, backlogValue)); err != nil {
		t.Fatal(err)
	}
	header.Attributes, header.Records = int16(codec), new(modelPartition).pack(codec, header.Records)
	full, single := wireBatch(header), plainBatch(1, backlogValue)
	b.k.ControlKey(int16(kmsg.Fetch), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		b.k.KeepControl()
		req, total := kreq.(*kmsg.FetchRequest), 0
		time.Sleep(2 * time.Millisecond) // the broker's latency
		b.mu.Lock()
		defer b.mu.Unlock()
		topic := kmsg.FetchResponseTopic{TopicID: req.Topics[0].TopicID}
		for _, asked := range req.Topics[0].Partitions {
			part := kmsg.NewFetchResponseTopicPartition()
			part.Partition, part.HighWatermark = asked.Partition, b.ends[asked.Partition]
			batch, step := full, int64(perBatch)
			if int(asked.Partition) == partitions {
				batch, step = single, 1
			}
			limit := min(int(req.MaxBytes), total+int(asked.PartitionMaxBytes))
			for at := asked.FetchOffset / step * step; at < part.HighWatermark && (total == 0 || total+len(batch) <= limit); at += step {
				renumber(batch, at)
				part.RecordBatches, total = append(part.RecordBatches, batch...), total+len(batch)
			}
			topic.Partitions = append(topic.Partitions, part)
		}
		b.sent += total
		if total == 0 && int64(req.MaxWaitMillis) < longPoll.Milliseconds() {
			b.shortAndEmpty.Add(1)
		}
		resp := req.ResponseKind().(*kmsg.FetchResponse)
		resp.Topics = []kmsg.FetchResponseTopic{topic}
		return resp, nil, true
	})
	return b
}

// grow adds records to the partitions from first to last.
func (b *backlogs) grow(first, last int, records int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for p := first; p <= last; p++ {
		b.ends[p] += records
	}
}

// awaitQuiet adds a few records to the quiet partition, and waits for each.
func (b *backlogs) awaitQuiet(l *memLog) {
	quiet := len(b.ends) - 1
	for i := range 3 {
		b.grow(quiet, quiet, 1)
		l.await("the quiet partition", func() bool { return len(l.records[partKey("a", int32(quiet))]) > i })
	}
}

// awaitEach waits until each of the first partitions has so many records, with none left out.
func awaitEach(l *memLog, partitions, records int) {
	l.t.Helper()
	for p := range int32(partitions) {
		l.await(fmt.Sprint("partition ", p), func() bool { return len(l.records[partKey("a", p)]) >= records })
		if got := recordsOf(l, "a", p); got[len(got)-1].Offset != int64(len(got)-1) {
			l.t.Errorf("partition %d has %d records up to offset %d", p, len(got), got[len(got)-1].Offset)
		}
	}
}

// At the cap, 1 MiB lasts a partition five minutes or more. So none may wait for another's.
func TestCappedPartitionsAllMove(t *testing.T) {
	t.Parallel()
	const partitions = 100
	for name, c := range map[string]struct {
		perBatch int
		codec    kgo.CompressionCodecType
		oneByOne bool // the backlogs do not begin together
		fetches  int  // MiB at most
	}{
		"small batches":      {perBatch: 140, fetches: 32},
		"large batches":      {perBatch: 9000, fetches: 200},
		"compressed batches": {perBatch: 9000, codec: kgo.CodecZstd, fetches: 32},
		"one by one":         {perBatch: 1, oneByOne: true, fetches: 100},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, l := newBacklogs(t, partitions, c.perBatch, c.codec), newMemLog(t)
			cfg := b.config("a")
			cfg.MaxRatePerPartition, cfg.Unpacking = 20, NewUnpacking(32<<20)
			start(t, cfg, l)
			for p := 0; c.oneByOne && p < partitions; p++ {
				b.grow(p, p, endless)
				awaitEach(l, p+1, 1)
			}
			b.grow(0, partitions-1, endless)
			awaitEach(l, partitions, 10)
			b.awaitQuiet(l)
			b.mu.Lock()
			defer b.mu.Unlock()
			if b.sent > c.fetches<<20 {
				t.Errorf("it has fetched %d MiB, want at most %d", b.sent>>20, c.fetches)
			}
		})
	}
}

// The budget holds only a few batches, so each is read in several excerpts.
func TestCappedPartitionsGoOnAfterAnExcerpt(t *testing.T) {
	t.Parallel()
	b, l := newBacklogs(t, 10, 4000, kgo.CodecNone), newMemLog(t)
	b.grow(0, 9, endless)
	cfg := b.config("a")
	cfg.MaxRatePerPartition, cfg.MemoryBytes = 1000, 3<<20
	start(t, cfg, l)
	awaitEach(l, 10, 4100)
}

func TestAQuietPartitionPassesBacklogsUnderMaxRate(t *testing.T) {
	t.Parallel()
	b, l := newBacklogs(t, 100, 9000, kgo.CodecNone), newMemLog(t)
	b.grow(0, 99, endless)
	cfg := b.config("a")
	cfg.MaxRate = 100
	r := start(t, cfg, l)
	r.awaitStatus("the cap", func(s Status) bool { return s.HeldBy == rate.HeldMaxRate })
	b.awaitQuiet(l)
}

// Each response has space for one partition. Those of the other broker must not upset the order.
func TestBacklogsTakeTurns(t *testing.T) {
	t.Parallel()
	c, _ := loneClaim(t)
	in := c.s.intake
	in.feeds = nil
	for p := range int32(9) {
		in.feeds = append(in.feeds, &feed{key: partKey("a", p), hasLeader: true, leader: kafkaconn.Leader{Broker: p % 3 / 2}, high: endless, stable: endless})
	}
	l := &link{fetcher: in.newFetcher(0)}
	var served []int32
	for range 8 {
		feeds := in.chooseFeeds(l.fetcher, false).feeds
		part := fetched{Partition: feeds[0].Partition, HighWatermark: endless, LastStableOffset: endless, RecordBatches: plainBatch(1, 1)}
		resp := &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Topic: "a", Partitions: []fetched{part}}}}
		in.dispatch(l, feeds, response{FetchResponse: resp, most: 1, ordered: true})
		in.clearRequested(l.fetcher, feeds)
		served = append(served, part.Partition)
	}
	if want := []int32{0, 1, 3, 4, 6, 7, 0, 1}; !slices.Equal(served, want) {
		t.Errorf("served %v, want %v", served, want)
	}
}

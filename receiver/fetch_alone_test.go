package receiver

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fetched is one partition of a fetch response.
type fetched = kmsg.FetchResponseTopicPartition

// answerFetches takes over the fetches of topic a. Partition 1 always has one more record.
// Partition 0 has one record at every offset from 10 to 19. For its lower offsets, the function
// first fills the response.
func (b *broker) answerFetches(first func(*kmsg.FetchRequest, *fetched)) {
	b.produce(numbered("a", 2, 0, 40)...)
	b.k.ControlKey(int16(kmsg.Fetch), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		b.k.KeepControl()
		// This is the broker's latency. Without it, partition 1 would keep a core busy.
		time.Sleep(2 * time.Millisecond)
		req := kreq.(*kmsg.FetchRequest)
		resp := req.ResponseKind().(*kmsg.FetchResponse)
		for _, topic := range req.Topics {
			out := kmsg.FetchResponseTopic{Topic: topic.Topic, TopicID: topic.TopicID}
			for _, asked := range topic.Partitions {
				part := kmsg.NewFetchResponseTopicPartition()
				part.Partition, part.HighWatermark = asked.Partition, 20
				switch {
				case asked.Partition == 0 && asked.FetchOffset < 10:
					first(req, &part)
				case asked.Partition == 1 || asked.FetchOffset < 20:
					part.HighWatermark = max(20, asked.FetchOffset+1)
					part.RecordBatches = plainBatch(1, 10)
					renumber(part.RecordBatches, asked.FetchOffset)
				}
				out.Partitions = append(out.Partitions, part)
			}
			resp.Topics = append(resp.Topics, out)
		}
		return resp, nil, true
	})
}

// awaitMore waits until partition 1 of topic a has 100 more records in the log.
func awaitMore(l *memLog) {
	want := len(recordsOf(l, "a", 1)) + 100
	l.await("the other partition", func() bool { return len(l.records[partKey("a", 1)]) >= want })
}

// checkWayOut checks that only partition 0 fails, and that the status gives the reason. Then it
// follows the advice in the status.
func checkWayOut(t *testing.T, cfg Config, says string) {
	t.Helper()
	l := newMemLog(t)
	r := start(t, cfg, l)
	s := r.awaitStatus("the failure", func(s Status) bool { return s.partition("a", 0).State == StateFailing })
	awaitMore(l)
	detail := s.partition("a", 0).Detail
	if !strings.Contains(detail, says) || !strings.Contains(detail, "`forebay offsets set a --partition 0 --to OFFSET`") {
		t.Fatalf("the detail is %q", detail)
	}
	if _, err := r.Move(t.Context(), MoveOrder{Topic: "a", Partitions: []int32{0}, To: Target{offset: 10}}); err != nil {
		t.Fatal(err)
	}
	l.await("the records after the batch", func() bool { return len(l.records[partKey("a", 0)]) == 10 })
}

func TestDamageThatTheBrokerFindsHasAWayOut(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 2, "a")
	b.answerFetches(func(_ *kmsg.FetchRequest, part *fetched) { part.ErrorCode = kerr.CorruptMessage.Code })
	checkWayOut(t, b.config("a"), "CORRUPT_MESSAGE")
}

func TestALastingRefusalOfTheLeaderIsSaid(t *testing.T) {
	t.Parallel()
	for _, code := range []*kerr.Error{kerr.UnknownLeaderEpoch, kerr.FencedLeaderEpoch} {
		t.Run(code.Message, func(t *testing.T) {
			t.Parallel()
			b := newBroker(t, 2, "a")
			fault := b.k.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "a", Partitions: []int32{1}, Err: code, Count: -1})
			r := start(t, b.config("a"), newMemLog(t))
			r.awaitPartition("a", 1, StateConsuming, "", 0)
			_, session := r.current()
			f := session.intake.feed(partKey("a", 1))
			poll(t, "the refusal", func() bool {
				f.mu.Lock()
				defer f.mu.Unlock()
				if f.refusal.err != nil {
					f.refusal.first = f.refusal.first.Add(-longRefusal)
				}
				return f.refusal.err != nil
			}, func(refused bool) bool { return refused })
			r.awaitPartition("a", 1, StateFailing, code.Message, 0)
			r.awaitPartition("a", 0, StateConsuming, "", 0)
			fault.Remove()
			r.awaitPartition("a", 1, StateConsuming, "", 0)
		})
	}
}

// oversized marks a response. An inflating connection makes such a response look too large.
const oversized = "a batch of 300 MiB"

// inflating is a connection that gives marked responses a size beyond kafka.MaxResponse.
type inflating struct {
	net.Conn
	rest bytes.Buffer
}

func (c *inflating) Read(p []byte) (int, error) {
	if c.rest.Len() == 0 {
		if _, err := io.CopyN(&c.rest, c.Conn, 4); err != nil {
			return 0, err
		}
		if _, err := io.CopyN(&c.rest, c.Conn, int64(binary.BigEndian.Uint32(c.rest.Bytes()))); err != nil {
			return 0, err
		}
		if bytes.Contains(c.rest.Bytes(), []byte(oversized)) {
			binary.BigEndian.PutUint32(c.rest.Bytes(), 300<<20)
		}
	}
	return c.rest.Read(p)
}

func TestAnOversizedBatchHoldsItsPartitionAlone(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 2, "a")
	b.answerFetches(func(_ *kmsg.FetchRequest, part *fetched) { part.RecordBatches = []byte(oversized) })
	cfg := b.config("a")
	cfg.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, network, address)
		return &inflating{Conn: c}, err
	}
	checkWayOut(t, cfg, "256 MiB")
}

// TestTieredStorageBesideABusyPartition: the old records need a long wait. The other partition is
// read during that wait.
func TestTieredStorageBesideABusyPartition(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 2, "a")
	var loading atomic.Bool
	loaded, load := context.WithCancel(t.Context())
	defer load()
	b.answerFetches(func(req *kmsg.FetchRequest, part *fetched) {
		if req.MaxWaitMillis > 1500 {
			loading.Store(true)
			b.k.SleepControl(func() { <-loaded.Done() })
			part.RecordBatches = plainBatch(10, 10)
		}
	})
	l := newMemLog(t)
	start(t, b.config("a"), l)
	poll(t, "a long wait", loading.Load, func(is bool) bool { return is })
	awaitMore(l)
	load()
	l.await("the old records", func() bool { return len(l.records[partKey("a", 0)]) == 20 })
}

func TestRecordsThatNeverComeAreSaid(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 2, "a")
	b.answerFetches(func(*kmsg.FetchRequest, *fetched) {})
	checkWayOut(t, b.config("a"), "sent none")
}

func TestALengthThatIsTooLargeHoldsItsPartitionAlone(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 2, "a")
	b.answerFetches(func(_ *kmsg.FetchRequest, part *fetched) {
		part.RecordBatches = plainBatch(10, 10)
		part.RecordBatches[9] = 0x7f // in the length
	})
	checkWayOut(t, b.config("a"), "it is corrupt")
}

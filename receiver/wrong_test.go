package receiver

import (
	"encoding/binary"
	"hash/crc32"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"forebay/internal/record"
)

// garbage is a batch of three records with a valid checksum and invalid zstd content. A broker's
// disk or a producer's bug may leave such a batch.
func garbage() []byte {
	b := plainBatch(3, 10)
	b[22] |= 4
	binary.BigEndian.PutUint32(b[17:], crc32.Checksum(b[21:], crc32.MakeTable(crc32.Castagnoli)))
	return b
}

// write stores a raw batch in the broker, unchanged.
func (b *broker) write(topic string, partition int32, batch []byte) {
	b.t.Helper()
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = -1, 10_000
	part := kmsg.ProduceRequestTopicPartition{Partition: partition, Records: batch}
	meta, err := b.adm.ListTopics(b.t.Context(), topic)
	if err != nil {
		b.t.Fatal(err)
	}
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, TopicID: meta[topic].ID, Partitions: []kmsg.ProduceRequestTopicPartition{part}}}
	resp, err := b.cl.Request(b.t.Context(), req)
	if err == nil {
		err = kerr.ErrorForCode(resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
	}
	if err != nil {
		b.t.Fatal(err)
	}
}

// TestABatchThatCannotBeTakenHoldsItsPartitionAlone: the status names the batch. The broker's
// other partition goes on in the same session. Skip skips only that batch.
func TestABatchThatCannotBeTakenHoldsItsPartitionAlone(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		write func(*broker)
		last  int64
		says  string
	}{
		"damaged": {func(b *broker) { b.write("a", 0, garbage()) }, 12, "cannot decompress offsets"},
		"damaged before its checksum was made": {func(b *broker) {
			batch := plainBatch(3, 10)
			batch[61] = 0x7f // the length of its first record
			binary.BigEndian.PutUint32(batch[17:], crc32.Checksum(batch[21:], crc32.MakeTable(crc32.Castagnoli)))
			b.write("a", 0, batch)
		}, 12, "cannot decode a record"},
		"unpacks to more than there is room for": {func(b *broker) {
			cl := b.client(kgo.ProducerBatchCompression(kgo.ZstdCompression()))
			defer cl.Close()
			if err := cl.ProduceSync(t.Context(), &kgo.Record{Topic: "a", Value: make([]byte, 32<<20)}).FirstErr(); err != nil {
				t.Error(err)
			}
		}, 10, "larger than 4 MiB when decompressed"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBroker(t, 2, "a")
			b.produce(numbered("a", 2, 0, 20)...)
			c.write(b)
			b.produce(numbered("a", 2, 20, 20)...)
			l := newMemLog(t)
			cfg := b.config("a")
			cfg.Registerer, cfg.Unpacking = prometheus.NewRegistry(), NewUnpacking(4<<20)
			r := start(t, cfg, l)
			s := r.awaitStatus("the batch to be found", func(s Status) bool { return s.partition("a", 0).State == StateBlocked })
			if p := s.partition("a", 0); !strings.Contains(p.Detail, c.says) || !strings.Contains(p.Detail, "`forebay gaps skip a 0`") || p.Blocking != 10 {
				t.Errorf("%+v", p)
			}
			l.await("all that can be read", func() bool { return l.total() == 30 })
			b.produce(numbered("a", 2, 40, 20)...)
			l.await("what comes later to the other partition", func() bool { return l.total() == 40 })
			if n := testutil.ToFloat64(r.metrics.sessions); n != 1 {
				t.Errorf("%v sessions: the other partition was disturbed", n)
			}
			a := r.skip(t, "a", 0)
			if want := (record.Advance{Topic: "a", TopicID: a.TopicID, Base: 10, Next: c.last + 1, Reason: record.AdvanceSkipped}); a != want {
				t.Error(cmp.Diff(want, a))
			}
			l.await("what lies behind it", func() bool { return l.total() == 60 })
			onceInOrder(t, l, "a", 60)
		})
	}
}

// TestAnotherClusterIsNotRead: another cluster is not read until an operator accepts it. If the
// receiver returns to the right cluster, reading resumes where it stopped.
func TestAnotherClusterIsNotRead(t *testing.T) {
	t.Parallel()
	right, other := newBroker(t, 1, "a"), newBroker(t, 1, "a")
	other.k.Close()
	k, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "a"), kfake.ClusterID("staging"), kfake.GroupMinSessionTimeout(100*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer k.Close()
	other = &broker{t: t, k: k}
	other.cl = other.client()
	defer other.cl.Close()

	l := newMemLog(t)
	right.produce(numbered("a", 1, 0, 10)...)
	r := start(t, right.config("a"), l)
	l.await("the records", func() bool { return l.total() == 10 })
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}
	other.produce(numbered("a", 1, 1000, 50)...)
	r = start(t, other.config("a"), l)
	s := r.awaitStatus("the refusal", func(s Status) bool { return strings.Contains(s.Problem, "cluster staging") })
	if !strings.Contains(s.Problem, "`forebay receiver accept-cluster staging`") || s.Joined || l.total() != 10 {
		t.Errorf("%d records, %+v", l.total(), s)
	}
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}
	right.produce(numbered("a", 1, 10, 10)...)
	r = start(t, right.config("a"), l)
	l.await("what came meanwhile", func() bool { return l.total() == 20 })
	onceInOrder(t, l, "a", 20)
	if err := r.AcceptCluster(t.Context(), "staging"); err == nil {
		t.Error("the right cluster was taken for another one")
	}
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}
	r = start(t, other.config("a"), l)
	r.awaitStatus("the refusal", func(s Status) bool { return s.Problem != "" })
	if err := r.AcceptCluster(t.Context(), "production"); err == nil {
		t.Error("a cluster was accepted that the brokers do not belong to")
	}
	if err := r.AcceptCluster(t.Context(), "staging"); err != nil {
		t.Fatal(err)
	}
	l.await("all of the other cluster", func() bool { return l.total() == 70 })
	if n := len(l.advances); n != 0 {
		t.Errorf("%d gaps", n)
	}
}

// TestOldBrokers covers Kafka from 1.1 on. The oldest brokers have no static members, leader
// epochs or topic ids.
func TestOldBrokers(t *testing.T) {
	t.Parallel()
	for name, v := range map[string]*kversion.Versions{"1.1": kversion.V1_1_0(), "2.3": kversion.V2_3_0(), "2.7": kversion.V2_7_0(), "3.6": kversion.V3_6_0()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			k, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(2, "a"), kfake.MaxVersions(v), kfake.GroupMinSessionTimeout(100*time.Millisecond),
				kfake.BrokerConfigs(map[string]string{"group.initial.rebalance.delay.ms": "0"}))
			if err != nil {
				t.Fatal(err)
			}
			defer k.Close()
			b := &broker{t: t, k: k}
			b.cl = b.client()
			defer b.cl.Close()
			b.adm = kadm.NewClient(b.cl)
			b.produce(numbered("a", 2, 0, 100)...)
			l := newMemLog(t)
			cfg := b.config("a")
			cfg.Registerer = prometheus.NewRegistry()
			r := start(t, cfg, l)
			l.await("the records", func() bool { return l.total() == 100 })
			poll(t, "the commit", func() int64 { return b.committed("g", "a", 0) }, func(o int64) bool { return o == 50 })
			if n := testutil.ToFloat64(r.metrics.commitFailures); n != 0 {
				t.Errorf("%v commits failed", n)
			}
			if err := r.stop(); err != nil {
				t.Fatal(err)
			}
			b.produce(numbered("a", 2, 100, 100)...)
			start(t, cfg, l)
			l.await("the rest", func() bool { return l.total() == 200 })
			onceInOrder(t, l, "a", 200)
		})
	}
}

// TestAnOpenTransactionIsSaid: the receiver reports how many offsets an open transaction holds
// back. The lag counts up to the partition's end in Kafka.
func TestAnOpenTransactionIsSaid(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "a")
	l := newMemLog(t)
	r := start(t, b.config("a"), l)
	cl := b.client(kgo.TransactionalID("x"))
	defer cl.Close()
	if err := cl.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := cl.ProduceSync(t.Context(), numbered("a", 1, 0, 3)...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	b.produce(numbered("a", 1, 3, 4)...)
	r.awaitStatus("the end", func(s Status) bool { return s.partition("a", 0).End == 7 })
	// An earlier response may show the transaction without the records that follow it.
	poll(t, "the transaction to hold back 7 offsets", func() int64 {
		_, session := r.current()
		if session == nil {
			return -1
		}
		behind, since := session.intake.feed(partKey("a", 0)).openTransaction()
		if since.IsZero() {
			return -1
		}
		return behind
	}, func(n int64) bool { return n == 7 })
	if n := len(recordsOf(l, "a", 0)); n != 0 {
		t.Errorf("%d records were read", n)
	}
	if err := cl.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	l.await("what it held back", func() bool { return l.total() == 7 })
}

// TestAPartitionThatLosesItsLeader: the partition neither holds up the others nor ends the
// session. It goes on when it has a leader again.
func TestAPartitionThatLosesItsLeader(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 2, "a")
	l := newMemLog(t)
	cfg := b.config("a")
	cfg.Registerer = prometheus.NewRegistry()
	r := start(t, cfg, l)
	b.produce(numbered("a", 2, 0, 20)...)
	l.await("the first", func() bool { return l.total() == 20 })
	gone := make(chan struct{})
	b.k.ControlKey(int16(kmsg.Fetch), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		select {
		case <-gone:
			return nil, nil, false
		default:
		}
		b.k.KeepControl()
		req := kreq.(*kmsg.FetchRequest)
		if req.SessionEpoch > 0 {
			req.SessionID += 1000 // so the next request names all partitions
		}
		for i := range req.Topics {
			for j := range req.Topics[i].Partitions {
				if req.Topics[i].Partitions[j].Partition == 0 {
					resp := req.ResponseKind().(*kmsg.FetchResponse)
					part := kmsg.NewFetchResponseTopicPartition()
					part.ErrorCode = kerr.NotLeaderForPartition.Code
					resp.Topics = []kmsg.FetchResponseTopic{{Topic: req.Topics[i].Topic, TopicID: req.Topics[i].TopicID, Partitions: []kmsg.FetchResponseTopicPartition{part}}}
					return resp, nil, true
				}
			}
		}
		return nil, nil, false
	})
	b.produce(numbered("a", 2, 20, 20)...)
	l.await("the other partition", func() bool { return len(l.records[partKey("a", 1)]) == 20 })
	close(gone)
	l.await("all", func() bool { return l.total() == 40 })
	onceInOrder(t, l, "a", 40)
	if n := testutil.ToFloat64(r.metrics.sessions); n != 1 {
		t.Errorf("%v sessions", n)
	}
}

package kafka

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/internal/test/realkafka"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
)

var (
	shared     realkafka.Shared
	topicCount atomic.Int64
)

func TestMain(m *testing.M) {
	code := m.Run()
	shared.Close()
	os.Exit(code)
}

// cluster is a Kafka of one broker, real or fake.
type cluster struct {
	brokers []string
	client  *kgo.Client
	admin   *kadm.Client
	// One of these two is nil.
	real *realkafka.Cluster
	fake *kfake.Cluster
}

// realCluster returns the broker that all tests share. Its secured listener takes every mechanism.
func realCluster(t testing.TB) *cluster {
	t.Helper()
	const listener, modules = "listener.name.client.", "org.apache.kafka.common.security."
	return connected(t, shared.Get(t, realkafka.Options{
		MutualTLS: true, SASL: "SCRAM-SHA-512", DiskBytes: 512 << 20,
		Set: []string{
			listener + "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
			listener + "scram-sha-256.sasl.jaas.config=" + modules + "scram.ScramLoginModule required;",
			fmt.Sprintf("%splain.sasl.jaas.config=%splain.PlainLoginModule required user_%s=%q;", listener, modules, realkafka.User, realkafka.Password),
			"transaction.abort.timed.out.transaction.cleanup.interval.ms=200",
			"group.coordinator.append.linger.ms=0", "log.index.size.max.bytes=65536",
			"log.retention.ms=-1", // the records of the tests are years old
		},
	}), nil)
}

func fakeCluster(t testing.TB, options ...kfake.Opt) *cluster {
	t.Helper()
	fake, err := kfake.NewCluster(append(options, kfake.NumBrokers(1))...)
	check(t, err)
	t.Cleanup(fake.Close)
	return connected(t, nil, fake)
}

func connected(t testing.TB, broker *realkafka.Cluster, fake *kfake.Cluster) *cluster {
	t.Helper()
	c := &cluster{real: broker, fake: fake}
	if fake != nil {
		c.brokers = fake.ListenAddrs()
	} else {
		c.brokers = broker.Internal()
	}
	byName := kversion.Stable()
	byName.SetMaxKeyVersion(kmsg.Fetch.Int16(), 12)
	byName.SetMaxKeyVersion(kmsg.OffsetCommit.Int16(), 9)
	byName.SetMaxKeyVersion(kmsg.OffsetFetch.Int16(), 7)
	c.client = c.newClient(t, kgo.MaxVersions(byName))
	c.admin = kadm.NewClient(c.client)
	return c
}

func (c *cluster) newClient(t testing.TB, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(c.brokers...), kgo.DisableClientMetrics(),
		kgo.MetadataMinAge(10*time.Millisecond))...)
	check(t, err)
	t.Cleanup(client.Close)
	return client
}

// onBoth runs a test on the fake, and on the real broker if that is asked for.
func onBoth(t *testing.T, test func(t *testing.T, c *cluster)) {
	t.Run("fake", func(t *testing.T) { test(t, fakeCluster(t)) })
	t.Run("real", func(t *testing.T) { test(t, realCluster(t)) })
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// retried calls try until it returns nil.
func retried(t testing.TB, what string, try func() error) {
	t.Helper()
	await.Success(t, what, func() error {
		err := try()
		if sinks.IsPermanent(err) {
			t.Fatalf("%s: %v", what, err)
		}
		return err
	})
}

func newName() string { return fmt.Sprint("out-", topicCount.Add(1)) }

// makeTopic makes a topic. configs holds alternating keys and values.
func (c *cluster) makeTopic(t testing.TB, name string, partitions int32, configs ...string) string {
	t.Helper()
	set := map[string]*string{}
	for i := 0; i < len(configs); i += 2 {
		set[configs[i]] = &configs[i+1]
	}
	_, err := c.admin.CreateTopic(t.Context(), partitions, 1, set, name)
	check(t, err)
	c.awaitPartitions(t, name, int(partitions))
	return name
}

// deleteTopic returns once the topic and the mark of its sink are gone.
func (c *cluster) deleteTopic(t testing.TB, name string) {
	t.Helper()
	_, err := c.admin.DeleteTopic(t.Context(), name)
	check(t, err)
	c.awaitPartitions(t, name, 0)
	if c.fake != nil {
		_, _ = c.admin.DeleteGroup(t.Context(), "forebay-"+name+":0")
	}
	retried(t, "the end of the mark", func() error {
		if _, there := c.offset(t, name); there {
			return errors.New("it is still there")
		}
		return nil
	})
}

func (c *cluster) awaitPartitions(t testing.TB, name string, want int) {
	t.Helper()
	retried(t, "the partitions of "+name, func() error {
		if n := c.partitions(t, name); n != want {
			return fmt.Errorf("it has %d, want %d", n, want)
		}
		return nil
	})
}

// partitions returns 0 for a topic that does not exist.
func (c *cluster) partitions(t testing.TB, name string) (n int) {
	t.Helper()
	retried(t, "asking about "+name, func() error {
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
		resp, err := req.RequestWith(t.Context(), c.client)
		if err == nil {
			n = len(resp.Topics[0].Partitions)
		}
		return err
	})
	return n
}

// offset returns the mark of lane 0, for a sink with the default group.
func (c *cluster) offset(t testing.TB, topic string) (o kadm.Offset, there bool) {
	t.Helper()
	retried(t, "reading the mark", func() error {
		all, err := c.admin.FetchOffsets(t.Context(), "forebay-"+topic+":0")
		found, ok := all.Lookup(topic, 0)
		o, there = found.Offset, ok && found.At >= 0
		if errors.Is(err, kerr.GroupIDNotFound) {
			return nil
		}
		return err
	})
	return o, there
}

func (c *cluster) setOffset(t testing.TB, o kadm.Offset) {
	t.Helper()
	var all kadm.Offsets
	all.Add(o)
	retried(t, "writing the mark", func() error { return c.admin.CommitAllOffsets(t.Context(), "forebay-"+o.Topic+":0", all) })
}

func (c *cluster) fetch(t testing.TB, topic string, partition int32, from int64) (got kgo.FetchPartition, next int64) {
	t.Helper()
	retried(t, "reading "+topic, func() error {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = partition, from, 8<<20
		req := kmsg.NewPtrFetchRequest()
		req.IsolationLevel = 1
		req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
		resp, err := req.RequestWith(t.Context(), c.client.SeedBrokers()[0])
		if err != nil {
			return err
		}
		options := kgo.ProcessFetchPartitionOpts{Offset: from, IsolationLevel: kgo.ReadCommitted(), Topic: topic, Partition: partition}
		got, next = kgo.ProcessFetchPartition(options, &resp.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
		return got.Err
	})
	return got, next
}

// committed returns what a read_committed consumer sees now, partition by partition.
func (c *cluster) committed(t testing.TB, topic string) (all []*kgo.Record) {
	t.Helper()
	for partition := range int32(c.partitions(t, topic)) {
		for from := int64(0); ; {
			got, next := c.fetch(t, topic, partition, from)
			all, from = append(all, got.Records...), next
			if next >= got.LastStableOffset {
				break
			}
		}
	}
	return all
}

// awaitNoTransaction waits until no open transaction holds up the consumers of partition 0. It
// returns the partition's end, which counts aborted records too.
func (c *cluster) awaitNoTransaction(t testing.TB, topic string) (end int64) {
	t.Helper()
	retried(t, "the end of the transaction", func() error {
		got, _ := c.fetch(t, topic, 0, 0)
		if end = got.HighWatermark; got.LastStableOffset != end {
			return errors.New("it is still open")
		}
		return nil
	})
	return end
}

// holds expects a topic of one partition to have the values of these records, in order.
func (c *cluster) holds(t testing.TB, topic string, want ...[]record.Record) {
	t.Helper()
	var wanted, got []string
	for _, r := range slices.Concat(want...) {
		wanted = append(wanted, string(r.Value))
	}
	for _, r := range c.committed(t, topic) {
		got = append(got, string(r.Value))
	}
	if !slices.Equal(wanted, got) {
		t.Fatalf("%s has %d records, want %d (-want +got):\n%.2000s", topic, len(got), len(wanted), cmp.Diff(wanted, got))
	}
}

func (c *cluster) settings(topic string) *Settings {
	cfg := defaults()
	cfg.Brokers, cfg.Topic = c.brokers, topic
	return cfg
}

// mappingOf builds a mapping from alternating column names and expressions.
func mappingOf(columns ...string) (m sinks.Mapping) {
	for i := 0; i < len(columns); i += 2 {
		m.Columns = append(m.Columns, sinks.Column{Name: columns[i], Value: columns[i+1]})
	}
	return m
}

func compiled(t testing.TB, m sinks.Mapping) sinks.Env {
	t.Helper()
	program, err := mapping.Compile(m)
	check(t, err)
	return sinks.Env{Mapper: program}
}

// made returns a sink that is not open. columns are those of mappingOf.
func made(t testing.TB, cfg *Settings, columns ...string) *Sink {
	t.Helper()
	var env sinks.Env
	if len(columns) > 0 {
		env = compiled(t, mappingOf(columns...))
	}
	s, err := newSink(cfg, env)
	check(t, err)
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// opened opens a sink for term 1, with nothing delivered.
func opened(t testing.TB, s *Sink) *Sink {
	t.Helper()
	check(t, s.Open(t.Context(), sinktest.Identity(1, 1)))
	return s
}

func deliveredBelow(term, next uint64) sinks.Identity {
	id := sinktest.Identity(term, next)
	id.Claimed, id.Held = true, next
	return id
}

// deliver makes one attempt, which must succeed. It returns the refusals.
func deliver(t testing.TB, s *Sink, seq uint64, recs []record.Record) (refused []record.Refusal) {
	t.Helper()
	calls := 0
	check(t, s.Deliver(t.Context(), sinktest.NewBatch(s.id.Term, seq, recs), func(_ context.Context, list []record.Refusal) error {
		refused = slices.Clone(list)
		calls++
		if calls > 1 {
			t.Error("settle was called twice")
		}
		return nil
	}))
	return refused
}

// deliverWithRetries delivers as the batcher does: again after each temporary error.
func deliverWithRetries(t testing.TB, s *Sink, b record.Batch) {
	t.Helper()
	retried(t, "delivering", func() error { return s.Deliver(t.Context(), b, sinktest.Accept) })
}

func temporary(t testing.TB, err error) {
	t.Helper()
	if err == nil || sinks.IsPermanent(err) {
		t.Fatalf("got %v, want a temporary error", err)
	}
}

package whole

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/debezium"
)

// staging holds records back until a program is warm, and then releases them all at once.
type staging struct {
	*harness
	t        *testing.T
	producer *kgo.Client
	encoding
}

func newStaging(t *testing.T, record func([]byte, int) []byte) *staging {
	t.Helper()
	s := &staging{harness: newHarness(t), t: t, encoding: encoding{record: record}}
	var err error
	s.producer, err = kgo.NewClient(kgo.SeedBrokers(s.cluster.Brokers()...),
		kgo.TransactionalID("orders"), kgo.TransactionTimeout(15*time.Minute),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerBatchMaxBytes(256<<10), kgo.ProducerLinger(50*time.Millisecond))
	s.check(err)
	t.Cleanup(s.producer.Close)
	return s
}

func (s *staging) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *staging) createTopic(name string, partitions int32) {
	_, err := kadm.NewClient(s.producer).CreateTopic(s.t.Context(), partitions, 1, nil, name)
	s.check(err)
}

// stage produces records in a transaction, and leaves it open. So nobody can fetch them yet.
func (s *staging) stage(topic string, first, count int) {
	s.check(s.producer.BeginTransaction())
	sent := kgo.AbortingFirstErrPromise(s.producer)
	var value []byte
	for n := first; n < first+count; n++ {
		value = s.record(value[:0], n)
		r := &kgo.Record{Topic: topic, Partition: int32(n % orderPartitions), Value: bytes.Clone(value)}
		if s.key != nil {
			r.Key = s.key(n)
		}
		s.producer.Produce(s.t.Context(), r, sent.Promise())
	}
	s.check(s.producer.Flush(s.t.Context()))
	s.check(sent.Err())
	syscall.Sync() // so that no run pays for another's dirty pages
}

func (s *staging) commit() { s.check(s.producer.EndTransaction(s.t.Context(), kgo.TryCommit)) }

func (s *staging) used(pid int) usage {
	u, err := usageOf(pid)
	s.check(err)
	return u
}

// worker has the heap and the fetch sizes that Kafka Connect has in `make bench NAME=peers`.
func (s *staging) worker(connector debezium.Connector, set ...string) *debezium.Worker {
	connector.Set = append(connector.Set, s.converter...)
	return debezium.Start(s.t, debezium.Options{
		Plugins:    s.plugins,
		Brokers:    s.cluster.Brokers(),
		Connectors: []debezium.Connector{connector},
		Java:       []string{"-Xms1g", "-Xmx1g", "-XX:+UseParallelGC", "-Duser.timezone=UTC"},
		Set: append([]string{
			"consumer.isolation.level=read_committed", "consumer.max.poll.records=5000",
			"consumer.max.partition.fetch.bytes=4194304", "consumer.receive.buffer.bytes=1048576",
		}, set...),
	})
}

func (s *staging) awaitTasks(w *debezium.Worker, connector string, tasks int) {
	w.Await("all tasks to have partitions", func() bool {
		groups, _ := kadm.NewClient(s.producer).DescribeGroups(s.t.Context(), "connect-"+connector)
		group := groups["connect-"+connector]
		return group.State == "Stable" && len(group.Members) == tasks
	})
}

// startProfile begins a CPU profile, if FOREBAY_BENCH_PROFILE names a directory for it.
func (s *staging) startProfile(l *live, name string, seconds int) (keep func()) {
	dir, profile := os.Getenv("FOREBAY_BENCH_PROFILE"), make(chan []byte, 1)
	if dir == "" {
		return func() {}
	}
	go func() {
		defer close(profile)
		if taken, ok := l.profile(s.t.Context(), seconds); ok {
			profile <- taken
		}
	}()
	return func() {
		taken, ok := <-profile
		if !ok {
			s.t.Fatal("the gateway gave no profile")
		}
		s.check(os.MkdirAll(dir, 0o755))
		s.check(os.WriteFile(filepath.Join(dir, strings.ReplaceAll(name, "/", "-")+".pprof"), taken, 0o644))
	}
}

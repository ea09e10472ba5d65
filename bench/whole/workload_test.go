package whole

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/api/apiclient"
)

// steadyRate is the moderate load in records per second, with which every contender keeps up.
const steadyRate = 5000

// scaled multiplies a size by FOREBAY_BENCH_SCALE, and returns at least least.
func scaled(t *testing.T, size, least int) int {
	t.Helper()
	return max(least, int(float64(size)*setting(t, "FOREBAY_BENCH_SCALE", 1)))
}

// A spread describes how numbered records are distributed over topics.
type spread struct {
	topics, partitions int
	// topicOf returns the index of a record's topic. It is not called for the first records, which
	// fill each partition of each topic once.
	topicOf func(number int) int
}

// A workload produces numbered records into many topics of its own broker, and remembers them so
// that it can verify a destination. The number of a record is its field "id".
type workload struct {
	*staging
	spread
	names []string
	// direct produces without a transaction.
	direct *kgo.Client
	sent   [][]int64 // the numbers in each topic
	total  int
	// complete is how many of the first topics are known to have been delivered completely.
	complete int
}

// newWorkload creates the topics, and produces one record into each partition.
func newWorkload(t *testing.T, record func([]byte, int) []byte, s spread) *workload {
	t.Helper()
	w := &workload{staging: newStaging(t, record), spread: s, sent: make([][]int64, s.topics)}
	for i := range s.topics {
		w.names = append(w.names, fmt.Sprintf("orders_%03d", i))
	}
	var err error
	w.direct, err = kgo.NewClient(kgo.SeedBrokers(w.cluster.Brokers()...),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerBatchMaxBytes(256<<10), kgo.ProducerLinger(0),
		// The broker needs some seconds to open hundreds of new partitions.
		kgo.UnknownTopicRetries(-1), kgo.MetadataMinAge(time.Second), kgo.RecordDeliveryTimeout(runTimeout))
	w.check(err)
	t.Cleanup(w.direct.Close)
	created, err := kadm.NewClient(w.direct).CreateTopics(t.Context(), int32(s.partitions), 1, nil, w.names...)
	w.check(errors.Join(err, created.Error()))
	w.produce(w.direct, s.topics*s.partitions)
	return w
}

// produce sends the next count records, and waits until the broker has them.
func (w *workload) produce(client *kgo.Client, count int) {
	acked := kgo.AbortingFirstErrPromise(client)
	w.send(client, count, acked)
	w.check(acked.Err())
}

// send does not wait for the broker.
func (w *workload) send(client *kgo.Client, count int, acked *kgo.FirstErrPromise) {
	var value []byte
	for range count {
		topic := w.total % w.topics
		if w.total >= w.topics*w.partitions {
			topic = w.topicOf(w.total)
		}
		value = w.record(value[:0], w.total)
		partition := int32(len(w.sent[topic]) % w.partitions)
		client.Produce(w.t.Context(), &kgo.Record{Topic: w.names[topic], Partition: partition, Value: bytes.Clone(value)}, acked.Promise())
		w.sent[topic] = append(w.sent[topic], int64(w.total))
		w.total++
	}
	w.complete = 0
}

// stageBacklog produces records that nobody can fetch until [staging.commit].
func (w *workload) stageBacklog(count int) {
	w.check(w.producer.BeginTransaction())
	w.produce(w.producer, count)
	syscall.Sync() // so that the measurement does not pay for the broker's dirty pages
}

// produceSteadily produces [steadyRate] records per second, regardless of the broker's latency.
func (w *workload) produceSteadily(seconds int) {
	const stepsPerSecond = 20
	began, acked := time.Now(), kgo.AbortingFirstErrPromise(w.direct)
	for step := range seconds * stepsPerSecond {
		time.Sleep(time.Until(began.Add(time.Duration(step) * time.Second / stepsPerSecond)))
		w.send(w.direct, steadyRate/stepsPerSecond, acked)
	}
	w.check(acked.Err())
}

// A destination stores the records of each topic in a table or a directory, called its target.
type destination interface {
	target(topic string) string
	// contains reports whether all of a few recent records are in the target.
	contains(target string, numbers []int64) bool
	// numbers returns all records in the target, in any order.
	numbers(target string) []int64
}

// arrived reports whether the last record of every partition has been delivered. It continues with
// the topic at which its previous call stopped, so polling puts little load on the destination.
func (w *workload) arrived(d destination) bool {
	for ; w.complete < w.topics; w.complete++ {
		sent := w.sent[w.complete]
		if !d.contains(d.target(w.names[w.complete]), sent[len(sent)-w.partitions:]) {
			return false
		}
	}
	return true
}

// verify fails the test unless each target contains exactly the records of its topics, once each.
func (w *workload) verify(d destination) {
	expected := map[string][]int64{}
	for i, topic := range w.names {
		target := d.target(topic)
		expected[target] = append(expected[target], w.sent[i]...)
	}
	for target, want := range expected {
		got := d.numbers(target)
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			rows := len(got)
			w.t.Fatalf("%s does not contain exactly the %d records of its topics: it has %d rows with %d distinct ids",
				target, len(want), rows, len(slices.Compact(got)))
		}
	}
}

// A deployment describes a gateway that consumes all topics of a workload. The exported fields are
// for the configuration template.
type deployment struct {
	nodes int
	Batch string // additional keys of [batch]
	Sinks []sinkTable
}

// A sinkTable is the configuration of one sink. Without Topics, the sink receives all records.
type sinkTable struct {
	Name   string
	Topics []string
	Keys   string
}

// deploy starts the nodes. The client and the profiles of the result belong to the first node.
func (w *workload) deploy(d deployment) *live {
	j := w.job(w.t, scenario{}, "")
	var cluster []node
	for i := range d.nodes {
		cluster = append(cluster, node{fmt.Sprintf("n%d", i+1), j.address(2 * i)})
	}
	l := &live{job: j, plan: &plan{}, client: apiclient.New(j.address(1), "")}
	for i, n := range cluster {
		settings := struct {
			deployment
			ID, Dir, HTTP, Brokers string
			Topics                 []string
			Peers                  []node
		}{deployment: d, ID: n.ID, Dir: filepath.Join(j.Dir, n.ID), HTTP: j.address(2*i + 1), Brokers: j.Brokers, Topics: w.names}
		if d.nodes > 1 {
			settings.Peers = cluster
		}
		w.check(os.Mkdir(settings.Dir, 0o755))
		path, err := configure(settings.Dir, "forebay/sinks.toml", settings)
		w.check(err)
		l.commands = append(l.commands, exec.Command(j.Forebay, "run", "-c", path))
	}
	l.begin(w.t)
	w.t.Cleanup(func() { l.stopWithin(0) })
	return l
}

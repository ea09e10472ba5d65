package e2e_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/api"
	"forebay/internal/test/await"
)

// The main job delivers what franz-go's consumer reads, under both isolation levels. Reading
// starts inside a batch of a transaction. The rate cap makes the restarts fall inside batches too.
func TestReadingEqualsAnotherConsumers(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	created, appended := newMedley(b, "created", 1), newMedley(b, "appended", 2, "message.timestamp.type=LogAppendTime")
	compacted := newMedley(b, "compacted", 3, "segment.ms=100", "min.cleanable.dirty.ratio=0")
	topics := []string{created.topic, appended.topic, compacted.topic}
	for i, m := range []*medley{created, appended, compacted} {
		m.end(m.begin(m.steady), i != 0)
		m.begin(m.transactional("slow", kgo.TransactionTimeout(2*time.Second))) // it times out
		m.round()
		m.round()
	}
	compacted.compact()

	const first = 7
	var oracles []*oracle
	for _, level := range []string{"read_committed", "read_uncommitted"} {
		s := b.settings(topics...)
		s.group, s.kafka, s.receiver = s.group+level, fmt.Sprintf("isolationLevel = %q", level), "maxRate = 1000"
		o, offsets := newOracle(newGateway(t, s), b, topics...), kadm.Offsets{}
		o.expected.uncommitted = level == "read_uncommitted"
		for _, topic := range topics {
			o.expected.next[partitionID{topic, 0}] = first
			offsets.AddOffset(topic, 0, first, -1)
		}
		b.retry("the group's offsets", func() error { return b.admin.CommitAllOffsets(t.Context(), s.group, offsets) })
		o.g.start()
		oracles = append(oracles, o)
	}
	for restart := range size(4, 40) {
		created.round()
		for _, o := range oracles {
			o.g.ready(30 * time.Second)
			if restart%2 == 0 {
				o.g.kill9()
			} else {
				o.g.stop()
			}
		}
		appended.round()
		for _, o := range oracles {
			o.output.scan(t)
			before := o.output.got.count()
			o.g.up()
			await.That(t, "more records", func() bool {
				o.output.scan(t)
				return o.output.got.count() > before
			}, o.g.show)
		}
	}
	for _, o := range oracles {
		o.delivered(time.Minute)
		var gaps []api.Gap
		o.g.ask(&gaps, "gaps", "list")
		if len(gaps) > 0 {
			t.Errorf("gaps: %+v", gaps)
		}
		o.g.stop()
		o.verify()
		t.Logf("%s: %d records", o.g.settings.kafka, o.output.got.count())
	}
}

// A start at latest takes an open transaction whole. A stop passes the aborted one after it, so
// its expiry is no gap.
func TestTransactionsAtAStartAndAStop(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	m := newMedley(b, "t", 4)
	m.send(t.Context(), 10, mixed)
	s := b.settings(m.topic)
	s.kafka = "startFrom = \"latest\"\nmetadataRefresh = \"1m\""
	o := newOracle(newGateway(t, s), b, m.topic)
	o.expected.next = b.ends(m.topic)
	m.begin(m.steady)
	o.g.up()
	m.write(m.steady)
	m.end(m.begin(m.transactional("other")), false)
	await.That(t, "the abort marker", func() bool {
		ends, _ := b.admin.ListEndOffsets(t.Context(), m.topic)
		return ends[m.topic][0].Offset == 10+3*medleyBatch+1
	})
	m.end(m.steady, true) // this marker releases both transactions in one response
	o.expected.update()
	o.complete(30 * time.Second)
	o.g.stop()
	b.deleteBelow(b.ends(m.topic))
	m.send(t.Context(), 10, mixed)
	o.g.start()
	o.delivered(30 * time.Second)
}

// medley writes plain records and transactions of every fate into a topic's only partition.
type medley struct {
	*producer
	steady *kgo.Client // a transactional producer that is never replaced
	made   int         // transactional producers; they use the codecs in turn
}

const (
	medleyBatch    = 20 // records
	medleyMaxBytes = 100_000
)

func newMedley(b *broker, name string, seed uint64, configs ...string) *medley {
	topic := b.topic(name, 1, append(configs, fmt.Sprint("max.message.bytes=", medleyMaxBytes))...)
	m := &medley{producer: b.producer(topic, seed)}
	m.steady = m.transactional("steady")
	return m
}

// transactional returns a producer, which has fenced any other of its name.
func (m *medley) transactional(name string, options ...kgo.Opt) *kgo.Client {
	m.t.Helper()
	m.made++
	client := m.client(append(options, kgo.TransactionalID(m.topic+name), kgo.ManualFlushing(),
		kgo.ProducerBatchCompression(codecs()[m.made%len(codecs())]))...)
	m.b.retry("a producer id", func() error {
		_, _, err := client.ProducerID(m.t.Context())
		return err
	})
	return client
}

// round interleaves two transactional producers and the plain ones.
func (m *medley) round() {
	m.t.Helper()
	m.begin(m.steady)
	m.abortEmpty(m.transactional("restarting"))
	m.end(m.begin(m.transactional("restarting")), false)
	m.begin(m.transactional("restarting")) // the next one fences it
	m.send(m.t.Context(), len(codecs())*medleyBatch, mixed)
	last := m.begin(m.transactional("restarting"))
	m.write(m.steady)
	m.end(m.steady, m.random.IntN(2) == 0)
	m.write(last)
	m.end(last, true)
}

// abortEmpty leaves an abort marker that follows no record, because the broker refuses the only
// one.
func (m *medley) abortEmpty(client *kgo.Client) {
	m.t.Helper()
	large := make([]byte, 2*medleyMaxBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(large)
	m.must(client.BeginTransaction())
	if err := produceBatch(m.t.Context(), client, &kgo.Record{Value: large}); !errors.Is(err, kerr.MessageTooLarge) {
		m.t.Fatalf("a record that is too large: %v", err)
	}
	m.end(client, false)
}

func (m *medley) begin(client *kgo.Client) *kgo.Client {
	m.t.Helper()
	m.must(client.BeginTransaction())
	m.write(client)
	return client
}

func (m *medley) write(client *kgo.Client) {
	m.t.Helper()
	records := make([]*kgo.Record, medleyBatch)
	for i := range records {
		records[i] = mixed(m.random)
		records[i].Timestamp = time.Now().Add(-time.Duration(m.random.IntN(50)) * time.Millisecond)
	}
	m.must(produceBatch(m.t.Context(), client, records...))
}

func (m *medley) end(client *kgo.Client, commit bool) {
	m.t.Helper()
	m.must(client.EndTransaction(m.t.Context(), kgo.TransactionEndTry(commit)))
}

func (m *medley) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

// compact has the topic compacted. If nothing is written afterwards, that happens only once, so
// all readers see the same records.
func (m *medley) compact() {
	m.t.Helper()
	count := func() int {
		all := m.b.view(m.topic)
		all.update()
		return all.got.count()
	}
	before := count()
	_, err := m.b.admin.AlterTopicConfigs(m.t.Context(), []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}}, m.topic)
	m.must(err)
	await.That(m.t, "the topic to be compacted", func() bool { return count() < before })
}

package e2e_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/api"
	"forebay/internal/test/await"
)

// The backlogs are three times the fetch budget, and each lasts over two minutes at its cap. Half
// of them are one large batch. All move, and so does a quiet topic.
func TestCappedBacklogsHoldUpNobody(t *testing.T) {
	const partitions, records = 100, 2800
	b := newBroker(t, sharedKafka(t))
	busy, quiet := b.topic("busy", partitions), b.topic("quiet", 1)
	client := b.producer(busy, 1).client(kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ManualFlushing())
	value := make([]byte, 350)
	for p := range int32(partitions) {
		backlog := make([]*kgo.Record, records)
		for i := range backlog {
			backlog[i] = &kgo.Record{Partition: p, Value: value}
		}
		for batch := range slices.Chunk(backlog, []int{records, 100}[p%2]) {
			if err := produceBatch(t.Context(), client, batch...); err != nil {
				t.Fatal(err)
			}
		}
	}
	s := b.settings(busy, quiet)
	s.kafka = "maxRatePerPartition = 20"
	g := newGateway(t, s)
	g.up()
	began := time.Now()
	await.That(t, "every backlog to move", func() bool {
		moved := slices.DeleteFunc(g.partitions(), func(p api.Partition) bool { return p.Next <= 0 })
		return len(moved) == partitions
	}, g.show)
	t.Logf("all partitions moved after %v", time.Since(began))
	b.producer(quiet, 2).send(t.Context(), 1, mixed)
	began = time.Now()
	await.That(t, "the quiet topic's record", func() bool { return g.partition(quiet, 0).Next == 1 }, g.show)
	t.Logf("the quiet topic's record waited %v", time.Since(began))
	g.stop()
}

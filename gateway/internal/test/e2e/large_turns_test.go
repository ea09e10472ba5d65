package e2e_test

import (
	"bytes"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/await"
)

// A node with 1 GiB accepts records of up to 64 MiB. Eight sinks that each copy such a record
// several times fit only if they take turns. That holds for the log's batches and for a backfill.
func TestEightSinksTakeTurnsWithALargeRecord(t *testing.T) {
	const memory, size, sinks = 1 << 30, 60 << 20, 8
	b := newBroker(t, sharedKafka(t))
	topic := b.topic("turns", 1)
	s := b.settings(topic)
	s.node, s.wal = `memory = "512MiB"`, `stallTimeout = "10m"`
	g := newNode(t, s)
	g.prepare = func(c *exec.Cmd) {
		c.Args = append([]string{"sh", "-c", fmt.Sprintf(`exec prlimit --data=%d "$@"`, memory), "sh", c.Path}, c.Args[1:]...)
		c.Path = "/bin/sh"
	}
	addSinks := func(prefix, more string) {
		for i := range sinks {
			name, format := fmt.Sprint(prefix, i), []string{"jsonl", "parquet"}[i%2]
			g.settings.sinks += fmt.Sprintf("[sinks.%s]\n%s\nfile = { dir = %q, format = %q, compression = \"zstd\" }\n", name, more, g.path(name), format)
		}
		g.configure()
	}
	awaitFiles := func(prefix string) {
		await.That(t, "each sink to have the record", func() bool {
			g.alive()
			files, err := filepath.Glob(g.path(prefix + "?/batch-*"))
			must(t, err)
			return len(files) == sinks
		}, g.show)
		t.Logf("peak memory %d MiB", g.peakMemory()>>20)
	}

	addSinks("live", "")
	g.up()
	producer, err := kgo.NewClient(kgo.SeedBrokers(b.cluster.Internal()...), kgo.ProducerBatchCompression(kgo.ZstdCompression()),
		kgo.ProducerBatchMaxBytes(2*size), kgo.BrokerMaxWriteBytes(2*size))
	must(t, err)
	defer producer.Close()
	must(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: bytes.Repeat([]byte("a"), size)}).FirstErr())
	awaitFiles("live")
	g.stop()

	addSinks("late", `backfill = "oldest"`)
	g.up()
	awaitFiles("late")
	g.stop()
}

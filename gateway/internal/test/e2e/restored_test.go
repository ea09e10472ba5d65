package e2e_test

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/await"
	"forebay/internal/test/realkafka"
)

// Kafka starts twice from the same data, so it reaches the same leader epochs. The second time, it
// has more new records than it lost before the gateway gets to look. HARD-CASES 151 and 152.
func TestKafkaIsPutBackFromACopy(t *testing.T) {
	cluster := realkafka.Start(t, realkafka.Options{})
	b := newBroker(t, cluster)
	topic := b.topic("t", 2)
	g := newGateway(t, b.settings(topic))
	g.settings.sinks = fileSink("files", g.files(), "") + "encoding = \"utf8\"\n"
	g.configure()
	g.up()
	delivered := func(word string, n int) {
		t.Helper()
		await.That(t, "the "+word+" records", func() bool { return g.wordsIn(word) == n }, g.show)
	}
	bothWait := func() bool {
		return g.partition(topic, 0).State == "diverged" && g.partition(topic, 1).State == "diverged"
	}
	b.putWords(topic, "first", 100)
	delivered("first", 200)
	cluster.Kill9(0)
	restore, copiedAt := cluster.Backup(0), time.Now()
	cluster.Boot(0)
	b.putWords(topic, "lost", 50)
	delivered("lost", 100)

	g.signal(syscall.SIGSTOP)
	cluster.Kill9(0)
	restore()
	cluster.Boot(0)
	b.putWords(topic, "new", 80)
	g.signal(syscall.SIGCONT)
	await.That(t, "the running gateway to notice", bothWait, g.show)
	g.stop()
	g.start()
	await.That(t, "the restarted gateway to notice", func() bool {
		status, _, _ := g.command("status")
		return strings.Contains(status, "offsets set "+topic+" --partition 1 --to TIME") && bothWait()
	}, g.show)

	for _, args := range [][]string{
		{"status"},
		{"offsets", "set", topic, "--partition", "0", "--to", copiedAt.UTC().Format(time.RFC3339Nano)},
		{"offsets", "set", topic, "--partition", "1", "--to", "150"},
	} {
		out, problem, code := g.command(args...)
		t.Logf("%v\n%s", args, out)
		if code != 0 {
			t.Fatalf("exit code %d: %s", code, problem)
		}
	}
	delivered("new", 80+30)
	delivered("first", 200)
	g.stop()
}

// putWords writes n records to each of two partitions. Their values begin with a word.
func (b *broker) putWords(topic, word string, n int) {
	b.t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.cluster.Internal()...),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		b.t.Fatal(err)
	}
	defer cl.Close()
	var records []*kgo.Record
	for i := range int32(2 * n) {
		records = append(records, &kgo.Record{Topic: topic, Partition: i % 2, Value: fmt.Appendf(nil, "%s%d", word, i)})
	}
	if err := cl.ProduceSync(b.t.Context(), records...).FirstErr(); err != nil {
		b.t.Fatal(err)
	}
}

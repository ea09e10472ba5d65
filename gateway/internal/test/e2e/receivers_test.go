package e2e_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/api"
	"forebay/internal/test/await"
	"forebay/internal/test/realkafka"
)

// putNumbered writes records with these offsets to a partition. Record i has the value word+i,
// padded to size, and the timestamp begin plus i minutes.
func (b *broker) putNumbered(topic string, partition int32, word string, from, to, size int, begin time.Time) {
	b.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(b.cluster.Internal()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		b.t.Fatal(err)
	}
	defer client.Close()
	var records []*kgo.Record
	for i := from; i < to; i++ {
		records = append(records, &kgo.Record{
			Topic: topic, Partition: partition, Value: fmt.Appendf(nil, "%-*s", size, fmt.Sprint(word, i)),
			Timestamp: begin.Add(time.Duration(i) * time.Minute),
		})
	}
	if err := client.ProduceSync(b.t.Context(), records...).FirstErr(); err != nil {
		b.t.Fatal(err)
	}
}

// origins lists the lines of a file sink as "receiver topic/partition@offset value", sorted.
func origins(t *testing.T, dir string) (list []string) {
	t.Helper()
	names, _ := filepath.Glob(filepath.Join(dir, "batch-*.jsonl"))
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			var r struct {
				Receiver, Topic, Value string
				Partition, Offset      int
			}
			if err := json.Unmarshal([]byte(line), &r); err != nil {
				t.Fatal(err)
			}
			list = append(list, fmt.Sprintf("%s %s/%d@%d %s", r.Receiver, r.Topic, r.Partition, r.Offset, strings.TrimSpace(r.Value)))
		}
	}
	slices.Sort(list)
	return list
}

// numberedOrigins is what origins gives for the records of putNumbered.
func numberedOrigins(receiver, topic string, partition int, word string, from, to int) (list []string) {
	for i := from; i < to; i++ {
		list = append(list, fmt.Sprintf("%s %s/%d@%d %s%d", receiver, topic, partition, i, word, i))
	}
	return list
}

func awaitOrigins(t *testing.T, dir string, want []string) {
	t.Helper()
	await.That(t, "the records of "+dir, func() bool { return len(origins(t, dir)) >= len(want) },
		func() string { return fmt.Sprintf("%d of %d", len(origins(t, dir)), len(want)) })
	if got := origins(t, dir); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		t.Fatalf("%s has\n%s\nwant\n%s", dir, lines(got), lines(want))
	}
}

// Two clusters have a topic orders, with the same partitions and offsets (HARD-CASES 40).
func TestTwoClustersWithTheSameTopic(t *testing.T) {
	second := realkafka.Start(t, realkafka.Options{})
	home, us := newBroker(t, sharedKafka(t)), newBroker(t, second)
	begin := time.Now().Add(-5 * time.Hour)
	put := func(b *broker, word string, from, to int) {
		for p := range int32(2) {
			b.putNumbered("orders", p, word, from, to, 0, begin)
		}
	}
	both := func(receiver, word string, to int) []string {
		return slices.Concat(numberedOrigins(receiver, "orders", 0, word, 0, to), numberedOrigins(receiver, "orders", 1, word, 0, to))
	}
	home.create("orders", 2)
	t.Cleanup(func() { _, _ = home.admin.DeleteTopic(context.Background(), "orders") })
	us.create("orders", 2)
	put(home, "home", 0, 100)
	put(us, "us", 0, 100)

	g := newGateway(t, home.settings("orders"))
	const text = "encoding = \"utf8\"\n"
	g.settings.sinks = fmt.Sprintf("[receivers.us]\nmaxRate = 100\n[receivers.us.kafka]\nbrokers = %s\ntopics = [\"orders\"]\ngroup = %q\n", list(second.Brokers()), us.prefix) +
		fileSink("files", g.files(), "") + text + fileSink("ofUS", g.path("us"), `receivers = ["us"]`) + text
	g.configure()
	g.up()
	await.That(t, "some records of the slower receiver", func() bool { return g.partition("us:orders", 0).Next > 0 }, g.show)
	g.kill9()
	g.up()
	awaitOrigins(t, g.files(), slices.Concat(both("", "home", 100), both("us", "us", 100)))
	awaitOrigins(t, g.path("us"), both("us", "us", 100))
	for _, b := range []*broker{home, us} {
		await.That(t, "the group's offsets in each cluster", func() bool { return b.committed(b.prefix)[partitionID{"orders", 1}] == 100 })
	}

	second.Kill9(0)
	problem := regexp.MustCompile(`Receiver us( in lane[^:]+)?: `)
	await.That(t, "status to name the receiver that is down", func() bool {
		out, _, _ := g.command("status")
		return problem.MatchString(out) && strings.Contains(out, "us:orders") && !strings.Contains(out, "Receiver default")
	}, g.show)
	put(home, "home", 100, 110)
	awaitOrigins(t, g.files(), slices.Concat(both("", "home", 110), both("us", "us", 100)))
	if out, errs, code := g.command("lag"); code != 1 || !strings.Contains(errs, "cannot determine the lag of receiver us") || !strings.Contains(out, "110") {
		t.Errorf("lag exits with %d and says\n%s%s", code, out, errs)
	}
	g.stop()
	out, errs, _ := g.command("wal", "cat", "-c", g.path("forebay.toml"), "--topic", "us:orders", "--offset", "7", "--raw")
	if want := strings.Repeat("us7\n", 2); out != want && !clusterMode() {
		t.Errorf("wal cat gives %q, want %q\n%s", out, want, errs)
	}
}

func TestLagAndOffsetsSet(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	topic := b.topic("t", 2)
	begin := time.Now().Add(-10 * time.Hour).Truncate(time.Second)
	at := func(minute int) time.Time { return begin.Add(time.Duration(minute) * time.Minute) }
	const records = 500
	for p := range int32(2) {
		b.putNumbered(topic, p, "v", 0, records, 4000, begin)
	}
	s := b.settings(topic)
	s.kafka = "maxRatePerPartition = 1"
	g := newGateway(t, s)
	g.settings.sinks = fileSink("files", g.files(), "") + "encoding = \"utf8\"\n"
	g.configure()
	g.up()
	await.That(t, "the first records", func() bool { return g.partition(topic, 0).Next > 0 && g.partition(topic, 1).Next > 0 }, g.show)

	var lag api.Lag
	g.ask(&lag, "lag")
	for _, p := range lag.Partitions {
		if p.End != records || p.Lag != records-p.Next || p.Oldest == nil || !p.Oldest.Equal(at(int(p.Next))) || p.AgeSeconds < 3600 {
			t.Errorf("the lag is %+v, with the oldest record at %v; want %v", p, p.Oldest, at(int(p.Next)))
		}
	}
	if out, _, _ := g.command("lag"); len(lag.Partitions) != 2 || !strings.Contains(out, "9h") {
		t.Errorf("lag says\n%s", out)
	}

	out, errs, code := g.command("offsets", "set", topic, "--to", "latest", "--dry-run")
	if code != 0 || !strings.Contains(out, "to 499") || !strings.Contains(out, "nothing was changed") {
		t.Errorf("the dry run exits with %d and says\n%s%s", code, out, errs)
	}
	var set api.OffsetsSet
	g.ask(&set, "offsets", "set", topic, "--to", "latest")
	var gaps []api.Gap
	g.ask(&gaps, "gaps", "list")
	var want []string
	for _, m := range set.Moves {
		want = append(want, numberedOrigins("", topic, int(m.Partition), "v", 0, int(m.From))...)
		if m.To != records || m.Skips == 0 || !slices.ContainsFunc(gaps, func(g api.Gap) bool {
			return g.Partition == m.Partition && g.First == m.From && g.Last == records-1 && g.Reason == "skipped"
		}) {
			t.Errorf("%+v has no gap among %+v", m, gaps)
		}
	}
	g.kill9()
	g.settings.kafka = ""
	g.configure()
	g.up()
	awaitOrigins(t, g.files(), want)
	await.That(t, "the group's offsets to follow", func() bool { return b.committed(s.group)[partitionID{topic, 1}] == records })
	g.ask(&lag, "lag")
	if lag.Partitions[0].Lag != 0 || lag.Partitions[0].Oldest != nil {
		t.Errorf("after the skip the lag is %+v", lag)
	}

	for _, step := range []struct {
		partition, from int
		to              string
	}{
		{0, 497, "497"},
		{1, 490, at(490).Add(-time.Second).Format(time.RFC3339)},
		{1, records, at(records).Format(time.RFC3339)},
		{0, 0, "earliest"},
	} {
		g.ask(&set, "offsets", "set", topic, "--partition", fmt.Sprint(step.partition), "--to", step.to)
		if len(set.Moves) != 1 || set.Moves[0].Repeats != int64(records-step.from) {
			t.Fatalf("--to %s gives %+v", step.to, set.Moves)
		}
		want = append(want, numberedOrigins("", topic, step.partition, "v", step.from, records)...)
		awaitOrigins(t, g.files(), want)
	}
	if out, _, _ := g.command("gaps", "list"); strings.Count(out, "an operator had it read again") != 3 {
		t.Errorf("gaps list says\n%s", out)
	}
	if _, errs, code := g.command("offsets", "set", topic, "--partition", "0", "--to", "501"); code == 0 || !strings.Contains(errs, "from 0 to 500") {
		t.Errorf("an offset beyond the end exits with %d: %s", code, errs)
	}
}

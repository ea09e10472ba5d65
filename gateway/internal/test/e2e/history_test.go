package e2e_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/await"
	"forebay/internal/test/realkafka"
)

// wordsIn counts the delivered records whose value begins with a word.
func (g *gateway) wordsIn(word string) int {
	g.t.Helper()
	names, err := filepath.Glob(filepath.Join(g.files(), "batch-*"))
	if err != nil {
		g.t.Fatal(err)
	}
	n := 0
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			g.t.Fatal(err)
		}
		n += strings.Count(string(text), `"value":"`+word)
	}
	return n
}

// An unclean election drops records that were already delivered, and reuses their offsets. All the
// new records are read. The dropped range is listed as rewound, not as a gap.
func TestKafkaLosesItsEnd(t *testing.T) {
	cluster := realkafka.Start(t, realkafka.Options{Nodes: 3})
	b := newBroker(t, cluster)
	topic := b.prefix + "-t"
	yes, one := "true", "1"
	if _, err := b.admin.CreateTopic(t.Context(), 1, 2,
		map[string]*string{"unclean.leader.election.enable": &yes, "min.insync.replicas": &one}, topic); err != nil {
		t.Fatal(err)
	}
	s := b.settings(topic)
	g := newGateway(t, s)
	g.settings.sinks = fileSink("files", g.files(), "") + "encoding = \"utf8\"\n"
	g.configure()
	g.up()
	put := func(word string, n int) {
		t.Helper()
		cl, err := kgo.NewClient(kgo.SeedBrokers(cluster.Internal()...), kgo.RequiredAcks(kgo.LeaderAck()),
			kgo.DisableIdempotentWrite(), kgo.MetadataMinAge(100*time.Millisecond))
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		for i := range n {
			if err := cl.ProduceSync(t.Context(),
				&kgo.Record{Topic: topic, Value: fmt.Appendf(nil, "%s%d", word, i)}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}
	partition := func() (leader, follower int, isr int) {
		topics, err := b.admin.ListTopics(t.Context(), topic)
		if err != nil {
			return -1, -1, 0
		}
		p := topics[topic].Partitions[0]
		for _, id := range p.Replicas {
			if id != p.Leader {
				follower = int(id) - 1
			}
		}
		return int(p.Leader) - 1, follower, len(p.ISR)
	}
	put("first", 100)
	await.That(t, "the first records", func() bool { return g.wordsIn("first") == 100 }, g.show)
	leader, follower, _ := partition()
	cluster.Kill9(follower)
	await.That(t, "one replica to be left", func() bool { _, _, isr := partition(); return isr == 1 }, g.show)
	put("lost", 50)
	await.That(t, "the records that will be lost", func() bool { return g.wordsIn("lost") == 50 }, g.show)
	cluster.Kill9(leader)
	cluster.Boot(follower)
	await.That(t, "the other replica to lead",
		func() bool { now, _, _ := partition(); return now == follower }, g.show)
	put("new", 20)
	await.That(t, "the records that took their offsets", func() bool { return g.wordsIn("new") == 20 }, g.show)
	cluster.Boot(leader)
	put("last", 10)
	await.That(t, "the last records", func() bool { return g.wordsIn("last") == 10 }, g.show)
	if first, lost, fresh := g.wordsIn("first"), g.wordsIn("lost"), g.wordsIn("new"); first != 100 ||
		lost != 50 || fresh != 20 {
		t.Errorf("delivered: %d, %d and %d", first, lost, fresh)
	}
	list, _, _ := g.command("gaps", "list")
	if !strings.Contains(list, "rewound") || !strings.Contains(list, " 100 ") || !strings.Contains(list, " 149 ") {
		t.Errorf("gaps list says:\n%s", list)
	}
	g.stop()
}

// trickle writes to each partition independently until it is stopped. A hanging broker does not
// hold it up for long.
func (b *broker) trickle(topic string, partitions int32) (stop func()) {
	b.t.Helper()
	ctx, cancel := context.WithCancel(b.t.Context())
	var writing sync.WaitGroup
	for p := range partitions {
		cl, err := kgo.NewClient(kgo.SeedBrokers(b.cluster.Internal()...),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RequestTimeoutOverhead(2*time.Second),
			kgo.ProduceRequestTimeout(2*time.Second), kgo.MetadataMinAge(100*time.Millisecond), kgo.MetadataMaxAge(time.Second))
		if err != nil {
			b.t.Fatal(err)
		}
		writing.Go(func() {
			defer cl.Close()
			for ctx.Err() == nil {
				// The oracle reads the outcome from Kafka.
				_ = cl.ProduceSync(ctx, &kgo.Record{Topic: topic, Partition: p, Value: []byte("x")}).FirstErr()
				select {
				case <-time.After(20 * time.Millisecond):
				case <-ctx.Done():
				}
			}
		})
	}
	return func() { cancel(); writing.Wait() }
}

// The coordinator, which also leads partitions, hangs as with a dead disk. It keeps its
// connections and answers nothing. The partitions get new leaders within seconds, and are read
// from those.
func TestTheCoordinatorHangs(t *testing.T) {
	cluster := realkafka.Start(t, realkafka.Options{Nodes: 3})
	b := newBroker(t, cluster)
	topic := b.topic("t", 6, "min.insync.replicas=2")
	g := newGateway(t, b.settings(topic))
	g.up()
	o := newOracle(g, b, topic)
	stop := b.trickle(topic, 6)
	defer stop()
	goOn := func(what string, within time.Duration) {
		t.Helper()
		began, before := time.Now(), g.partitions()
		await.Within(t, what, within, func() bool {
			now := g.partitions()
			for i := range before {
				if i >= len(now) || now[i].Next < before[i].Next+20 {
					return false
				}
			}
			return len(before) == 6
		}, g.show)
		t.Logf("%s: %s", what, time.Since(began).Round(time.Millisecond))
	}
	await.That(t, "the partitions", func() bool { return len(g.partitions()) == 6 }, g.show)
	goOn("all partitions, with three brokers", 30*time.Second)
	coordinators := b.admin.FindGroupCoordinators(t.Context(), g.settings.group)
	if err := coordinators.Error(); err != nil {
		t.Fatal(err)
	}
	hung := int(coordinators[g.settings.group].NodeID) - 1
	cluster.Pause(hung)
	goOn("all partitions, while the coordinator hangs", 40*time.Second)
	o.caughtUpTo(40 * time.Second)
	cluster.Resume(hung)
	goOn("all partitions, with the broker back", 30*time.Second)
	stop()
	o.delivered(time.Minute)
	g.stop()
	o.verify()
}

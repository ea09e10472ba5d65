package e2e_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"forebay/internal/test/await"

	"github.com/twmb/franz-go/pkg/kgo"
)

// topicsRead lists the topics that the status shows partitions of.
func (g *gateway) topicsRead() []string {
	read := map[string]bool{}
	for _, p := range g.partitions() {
		read[p.Topic] = true
	}
	return slices.Sorted(maps.Keys(read))
}

// Three lanes follow a pattern. It also matches Kafka's internal topics, an excluded topic and the
// topic of the gateway's own sink. The oracle fails on any record of those.
func TestLanesFollowAPattern(t *testing.T) {
	prefix := t.Name()
	first, own := prefix+"-t", prefix+"-own"
	c := newCluster(t, 5, clusterOptions{partitions: 3, settings: func(s *settings) {
		s.kafka = fmt.Sprintf("topics = []\ntopicsPattern = '%s-.*|__.*'\ntopicsExclude = ['.*-private']\nmetadataRefresh = \"200ms\"", prefix)
		s.sinks += fmt.Sprintf("[sinks.copy.kafka]\nbrokers = %s\ntopic = %q\ncreate = true\n", list(s.brokers), own)
	}})
	b, g := c.b, c.nodes[0]
	b.producer(b.topic("private", 3), 6).send(t.Context(), 30, mixed)
	c.p.send(t.Context(), 100, mixed)
	c.up()
	c.delivered(time.Minute)

	later := b.topic("later", 4)
	b.producer(later, 7).send(t.Context(), 100, mixed)
	await.That(t, "the sink's topic to have all", func() bool {
		copied := b.view(own)
		copied.update()
		return copied.got.count() >= 200
	}, c.show)
	newOracle(g, b, first, later).delivered(time.Minute)
	if got := g.topicsRead(); !slices.Equal(got, []string{later, first}) {
		t.Errorf("the gateway reads %q, want %q and %q", got, later, first)
	}

	if _, err := b.admin.DeleteTopic(t.Context(), later); err != nil {
		t.Fatal(err)
	}
	await.That(t, "the deleted topic to leave the status", func() bool {
		return slices.Equal(g.topicsRead(), []string{first})
	}, c.show)
	c.awaitHealthy(time.Minute)
	c.stop()
}

// A time in startFrom applies at the first start, and to topics that are found later. It never
// applies to a topic that the log already knows.
func TestStartFromATime(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	start := time.Now().Add(-time.Hour).Truncate(time.Second)
	fill := func(topic string, minutes ...time.Duration) {
		t.Helper()
		for _, m := range minutes {
			rec := &kgo.Record{Topic: topic, Value: []byte("v"), Timestamp: start.Add(m * time.Minute)}
			if err := b.client.ProduceSync(t.Context(), rec).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}
	first, old, later := b.topic("first", 1), b.topic("old", 1), b.topic("later", 1)
	fill(first, -2, -1, 0, 1)
	fill(old, -2, -1)
	fill(later, -1, 1, -1, 2)
	s := b.settings()
	from := fmt.Sprintf("topics = []\nstartFrom = %q\n", start.In(time.FixedZone("", 2*3600)).Format(time.RFC3339))
	s.kafka = from + fmt.Sprintf("topicsPattern = '%s-(first|old)'", b.prefix)
	g := newGateway(t, s)
	files := newSinkDir(g.files())
	awaitFiles := func(records int, next map[string]int64) {
		t.Helper()
		await.That(t, fmt.Sprint(records, " records, and the offsets ", next), func() bool {
			for topic, want := range next {
				if g.partition(topic, 0).Next != want {
					return false
				}
			}
			files.scan(t)
			return int(files.got.count()) == records
		}, g.show)
	}
	g.up()
	awaitFiles(2, map[string]int64{first: 4, old: 2})
	g.stop()

	fill(old, -1) // the log knows this topic, so the record's time does not matter
	g.settings.kafka = from + fmt.Sprintf("topicsPattern = '%s-.*'", b.prefix)
	g.configure()
	g.up()
	awaitFiles(2+1+3, map[string]int64{first: 4, old: 3, later: 4})
	g.stop()
}

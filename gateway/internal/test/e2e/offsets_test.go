package e2e_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/api"
	"forebay/internal/test/await"
)

// HARD-CASES "first offsets": a new gateway starts at the group's committed offset, or by
// startFrom if there is none. Neither counts after the formation.
func TestFirstOffsets(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	topic := b.topic("t", 2)
	p := b.producer(topic, 31)
	p.send(t.Context(), 400, mixed)
	s := b.settings(topic)
	s.kafka = `startFrom = "latest"`
	stood := partitionID{topic, 0}
	offsets := kadm.Offsets{}
	offsets.Add(kadm.Offset{Topic: topic, Partition: 0, At: 50, LeaderEpoch: -1})
	if err := b.admin.CommitAllOffsets(t.Context(), s.group, offsets); err != nil {
		t.Fatal(err)
	}
	ends := b.ends(topic)
	g := newGateway(t, s)
	g.up()
	o := newOracle(g, b, topic)
	o.expected.update()
	forget(o.expected.got, stood, 0, 49)
	forget(o.expected.got, partitionID{topic, 1}, 0, ends[partitionID{topic, 1}]-1)
	p.send(t.Context(), 400, mixed)
	o.delivered(30 * time.Second)
	g.stop()
	o.verify()
}

// A compacted topic has holes in its offsets, also at its end. They are not gaps.
func TestACompactedTopic(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	topic := b.topic("t", 1, "cleanup.policy=compact", "segment.ms=500", "min.cleanable.dirty.ratio=0.01",
		"delete.retention.ms=0", "min.compaction.lag.ms=0", "max.compaction.lag.ms=500")
	p := b.producer(topic, 32)
	keyed := func(random *rand.Rand) *kgo.Record {
		return &kgo.Record{Key: fmt.Appendf(nil, "k%d", random.IntN(20)), Value: data(random, 300)}
	}
	g := newGateway(t, b.settings(topic))
	g.up()
	o := newOracle(g, b, topic)
	p.send(t.Context(), 100, keyed)
	o.delivered(30 * time.Second)
	g.kill9()
	await.That(t, "the topic to be compacted", func() bool {
		p.send(t.Context(), 50, keyed) // a segment ends only when another record comes
		fresh := b.view(topic)
		fresh.update()
		return int64(fresh.got.count()) < b.ends(topic)[partitionID{topic, 0}]/2
	})
	p.transaction(t.Context(), 20, false, keyed)
	g.up()
	o.expected.update()
	// Records that are compacted away from here on may or may not have been read. Only the last
	// record of each key is certain, so wait for those.
	o.caughtUp(30 * time.Second)
	g.stop()
	o.output.scan(t)
	after := b.view(topic)
	after.update()
	have := map[entry]int{}
	for _, e := range o.output.got[partitionID{topic, 0}] {
		have[e]++
		if have[e] > 1 {
			t.Errorf("offset %d is there twice", e.offset)
		}
	}
	for _, e := range after.got[partitionID{topic, 0}] {
		if have[e] == 0 {
			t.Errorf("offset %d is missing or another record", e.offset)
		}
	}
	g.up()
	var gaps []api.Gap
	g.ask(&gaps, "gaps", "list")
	if len(gaps) > 0 {
		t.Errorf("gaps: %+v", gaps)
	}
	g.stop()
}

// A partition ends in aborted records that compaction has removed, with their marker in the next
// segment. Brokers then answer a fetch with empty batches. The partition is still read to its end.
func TestAnEndThatCompactionHasEmptied(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	topic := b.topic("t", 1, "cleanup.policy=compact", "segment.ms=200", "min.cleanable.dirty.ratio=0.01",
		"delete.retention.ms=0", "min.compaction.lag.ms=0", "max.compaction.lag.ms=200")
	g := newGateway(t, b.settings(topic))
	g.up()
	o := newOracle(g, b, topic)
	p := b.producer(topic, 37)
	p.send(t.Context(), 100, mixedWithKeys)
	o.delivered(30 * time.Second)
	g.kill9()
	end := b.ends(topic)[partitionID{topic, 0}]
	// The wait makes the marker begin a segment, so the records before it can be compacted.
	p.linger = time.Second
	p.transaction(t.Context(), 20, false, mixedWithKeys)
	await.That(t, "the aborted records to be compacted away", func() bool {
		all := b.view(topic)
		all.uncommitted, all.next[partitionID{topic, 0}] = true, end
		all.update()
		return all.got.count() == 0
	})
	g.up()
	o.caughtUp(20 * time.Second)
	g.stop()
}

func mixedWithKeys(random *rand.Rand) *kgo.Record {
	r := mixed(random)
	r.Key = fmt.Appendf(nil, "k%d", random.IntN(1000)) // a compacted topic refuses nil keys
	return r
}

package receiver

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
)

// Records keep arriving, so the move finds a later end than prepare has queried. The new offset
// must not count as out of range.
func TestABusyPartitionSetToItsEndIsInRange(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "a")
	b.produce(numbered("a", 1, 0, 3)...)
	var busy atomic.Bool
	l, cfg := newMemLog(t), b.config()
	cfg.MetadataRefresh = time.Hour
	cfg.Pattern = func(string) bool { // a record comes in with each query of the topics
		if busy.Load() {
			b.cl.ProduceSync(t.Context(), &kgo.Record{Topic: "a"})
		}
		return true
	}
	r := start(t, cfg, l)
	l.await("the records", func() bool { return l.total() == 3 })
	busy.Store(true)
	moves, err := r.Move(t.Context(), MoveOrder{Topic: "a", To: Target{-1, kafkaconn.AtEnd}})
	busy.Store(false)
	if err != nil {
		t.Fatal(err)
	}
	b.produce(&kgo.Record{Topic: "a"})
	r.awaitStatus("reading to go on", func(s Status) bool {
		p := s.partition("a", 0)
		if p.State == StateOutOfRange {
			t.Fatal(p.Detail)
		}
		return p.Next > moves[0].To
	})
}

// The topic was first read from a Kafka older than 2.8, which has no topic ids. The log keeps the
// zero id for it.
func TestAMoveAfterKafkaHasLearnedTopicIDs(t *testing.T) {
	t.Parallel()
	b, l := newBroker(t, 1, "a"), newMemLog(t)
	b.produce(numbered("a", 1, 0, 3)...)
	l.ids["a"], l.positions[partKey("a", 0)] = record.TopicID{}, record.Position{Next: 2}
	r := start(t, b.config("a"), l)
	l.await("the last record", func() bool { return l.total() == 1 })
	moves, err := r.Move(t.Context(), MoveOrder{Topic: "a", To: Target{-1, kafkaconn.AtStart}})
	if err != nil || len(moves) != 1 || moves[0].To != 0 {
		t.Fatalf("%+v, %v", moves, err)
	}
	l.await("all records", func() bool { return l.total() == 3 })
}

package receiver

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The end that a move finds is newer than the one that prepare has queried.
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
	moves, err := r.Move(t.Context(), MoveOrder{Topic: "a", To: Target{-1, atEnd}})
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

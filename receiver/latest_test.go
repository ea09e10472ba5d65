package receiver

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestLatestOutlastsAnElectionAtTheFormation(t *testing.T) {
	t.Parallel()
	b, l := newBroker(t, 2, "a"), newMemLog(t)
	b.produce(numbered("a", 2, 0, 20)...)
	b.k.Fault(kfake.Fault{
		Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: "a", Partitions: []int32{1}, Err: kerr.OffsetNotAvailable, Count: 3,
	})
	cfg := b.config("a")
	cfg.StartFrom = Latest
	start(t, cfg, l)
	l.await("the end", func() bool { return l.positions[partKey("a", 1)].Next == 10 })
	onceInOrder(t, l, "a", 0)
}

package receiver

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAJoinLeavesACoordinatorThatHangs(t *testing.T) {
	t.Parallel()
	for _, request := range []kmsg.Key{kmsg.JoinGroup, kmsg.SyncGroup} {
		t.Run(request.Name(), func(t *testing.T) {
			t.Parallel()
			b := newCluster(t, kfake.NumBrokers(3), kfake.SeedTopics(1, "a"))
			b.produce(numbered("a", 1, 0, 10)...)
			hangs := make(chan struct{})
			b.k.ControlKey(int16(request), func(kmsg.Request) (kmsg.Response, error, bool) {
				close(hangs)
				return nil, nil, true // no response
			})
			cfg := b.config("a")
			cfg.RequestTimeout = 2 * patience
			l := newMemLog(t)
			start(t, cfg, l)
			select {
			case <-hangs:
			case <-time.After(patience):
				t.Fatal("the request did not come")
			}
			for first := b.k.CoordinatorFor("g"); b.k.CoordinatorFor("g") == first; {
				b.k.RehashCoordinators()
			}
			l.await("the records", func() bool { return l.total() == 10 })
		})
	}
}

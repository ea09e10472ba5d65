package receiver

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
)

// Partition 0 was empty in the first cluster. Partition 1 did not exist there.
func TestAnUnchangedTopicIgnoresStartFromInAnAcceptedCluster(t *testing.T) {
	t.Parallel()
	b, l := newCluster(t, kfake.ClusterID("new"), kfake.SeedTopics(2, "a")), newMemLog(t)
	b.produce(numbered("a", 2, 0, 20)...)
	l.hasRead(b, 0, 0, nil)
	l.values[clusterKey] = "old"
	cfg := b.config("a")
	cfg.StartFrom = Latest
	start(t, cfg, l).accept("new")
	l.await("both ends", func() bool { return l.positions[partKey("a", 0)].Next == 10 && l.positions[partKey("a", 1)].Next == 10 })
	onceInOrder(t, l, "a", 20)
}

package receiver

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
)

func TestMetadataWithoutAClusterIDKeepsTheLeaders(t *testing.T) {
	t.Parallel()
	b, l := newCluster(t, kfake.ClusterID(""), kfake.SeedTopics(1, "a")), newMemLog(t)
	l.values[clusterKey] = "known"
	r, k := b.idle(l)
	topo, err := r.queryTopics(t.Context(), k)
	if _, led := k.Leader(partKey("a", 0)); err != nil || !led {
		t.Errorf("no leader in cluster %q, error %v", topo.Cluster, err)
	}
}

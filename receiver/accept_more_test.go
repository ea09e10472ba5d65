package receiver

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
)

func TestAnAcceptedClusterHasMorePartitions(t *testing.T) {
	t.Parallel()
	l := readFirst(t, filled(t, "old", true, 0, 10, "a"), "a")
	standby := newCluster(t, kfake.ClusterID("new"), kfake.SeedTopics(3, "a"))
	standby.produce(numbered("a", 3, 0, 30)...)
	standby.commit("g", "a", 1, 4)
	if err := standby.k.DeleteRecords("a", 2, 7); err != nil {
		t.Fatal(err)
	}
	start(t, standby.config("a"), l).accept("new")
	l.await("partition 1", func() bool { return l.positions[partKey("a", 1)].Next == 10 })
	if n := len(recordsOf(l.memLog, "a", 1)); n != 6 {
		t.Fatalf("%d records, want the 6 after the group's offset", n)
	}
	l.await("partition 2, from its oldest record", func() bool { return len(l.records[partKey("a", 2)]) == 3 })
}

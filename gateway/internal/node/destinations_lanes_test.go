package node

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"forebay/internal/test/await"
)

// One --accept-missing is enough for all lanes, although the first lane claims the directory and
// so changes what the others find.
func TestLanesAcceptAnEmptiedDirectoryAtOnce(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 2, "clicks")
	p := newClusterOfOne(t, b)
	p.node += "\nlanes = 2"
	p.sinks = p.fileSink("files", "delivery = \"at-least-once\"\nbackoff = { initial = \"1h\", max = \"1h\" }")
	r := p.up()
	deliver := func(from int) {
		t.Helper()
		b.produce("clicks", 0, numbers(from, 1)...)
		b.produce("clicks", 1, numbers(from+1, 1)...)
		await.That(t, "both lanes to deliver", func() bool { return len(p.values("files")) == 2 }, func() string { return fmt.Sprintf("%+v", r.Status().Lanes) })
	}
	await.That(t, "the lanes to record what is delivered", func() bool { return r.lanes.ClusterVersion() >= 3 })
	deliver(0)
	r.stop()
	if err := os.RemoveAll(p.path("files")); err != nil {
		t.Fatal(err)
	}
	r = p.start()
	await.That(t, "both lanes to ask", func() bool {
		asking := 0
		for _, l := range r.Status().Lanes {
			if len(l.Sinks) > 0 && strings.Contains(l.Sinks[0].LastError, "--accept-missing") {
				asking++
			}
		}
		return asking == 2
	})
	for k, local := range r.localLanes() { // as AcceptMissing does, but lane 0 is always faster
		local.Destinations.AcceptMissing("files")
		_, lead := local.View()
		if err := lead.Batcher.Resume("files"); err != nil {
			t.Fatal(err)
		}
		await.That(t, "the lane to begin anew", func() bool {
			_, err := os.Stat(p.path(fmt.Sprint("files/cursor-", k)))
			return err == nil
		}, func() string { return fmt.Sprintf("%+v", r.Status().Lanes[k].Sinks) })
	}
	deliver(2)
	if got := slices.Sorted(slices.Values(p.values("files"))); !slices.Equal(got, numbers(2, 2)) {
		t.Errorf("the files hold %q", got)
	}
}

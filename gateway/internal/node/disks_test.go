package node

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"forebay/internal/test/await"
	"forebay/replicate"
)

// Two of three disks are full. The third node leads all lanes and has space, but a block needs a
// majority. So the intake pauses until one of the two has space again (HARD-CASES 21).
func TestTwoFullDisksOfThreeHoldTheIntake(t *testing.T) {
	t.Parallel()
	c := newTrio(t, newBroker(t, trioPartitions, "clicks"), "clicks")
	var full [3]atomic.Bool
	for i, p := range c.places {
		p.machine.free = func(string) (int64, error) {
			if full[i].Load() {
				return 1 << 20, nil
			}
			return 1 << 40, nil
		}
	}
	c.start()
	c.awaitReady()
	c.produce(0, 20)
	c.awaitDelivered(20)
	held := func() (by []string) {
		for _, l := range c.nodes[0].Status().Lanes {
			by = append(by, l.Intake.HeldBy)
		}
		return by
	}
	all := func(reason string) func() bool {
		return func() bool { return slices.Equal(held(), slices.Repeat([]string{reason}, 3)) }
	}
	full[1].Store(true)
	full[2].Store(true)
	await.That(t, "the intake of all lanes to be held", all(replicate.HeldOthers+": n2, n3"), func() string { return fmt.Sprintf("%+v", held()) })
	c.produce(20, 20)
	if said := c.nodes[0].logs.lines("ingestion paused for lack of space"); !strings.Contains(strings.Join(said, ""), "n2, n3") {
		t.Errorf("the log does not name the nodes: %q", said)
	}
	full[2].Store(false)
	c.awaitDelivered(40)
	for _, n := range c.nodes {
		n.stop()
	}
	c.wantOnce(40)
}

package e2e_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"
)

// A random node is killed under load, a hundred times. Nothing is lost or repeated, and intake
// resumes each time. The test prints the failover times, and the pauses of the other lanes.
func TestClusterKilledAHundredTimes(t *testing.T) {
	if !soak() {
		t.Skip("skipped: `make soak-cluster` runs it")
	}
	c := newCluster(t, 161, clusterOptions{})
	c.form(1000)
	random := newRandom(t)
	var lost, others, quiet []span
	for round := range 100 {
		began := time.Now()
		c.intake(c.lanes(), began, time.Minute)
		select { // a period without a kill, for comparison
		case <-time.After(2 * time.Second):
		case <-t.Context().Done():
		}
		for _, lane := range c.lanes() {
			quiet = append(quiet, c.monitor.pause(lane, began))
		}
		node := random.IntN(nodes)
		f := c.failNode(node, c.nodes[node].kill9)
		lost, others = append(lost, f.intake...), append(others, f.others...)
		t.Logf("round %d: %s killed: %s", round+1, nodeID(node), f)
		c.up()
		c.awaitBalanced(time.Minute)
		c.intake(c.lanes(), time.Now(), time.Minute)
	}
	c.finish()
	t.Logf("\n%-58s %8s %8s %8s %8s\n%s%s%s", "100 times kill -9 of a node under load", "number", "median",
		"p99", "max",
		row("from the kill to intake, in the lanes that it led", lost),
		row("longest pause of the other lanes meanwhile", others),
		row("longest pause of any lane before, while nothing happens", quiet))
}

// row formats one line of a table of times.
func row(name string, spans []span) string {
	slices.SortFunc(spans, shorter)
	var out strings.Builder
	fmt.Fprintf(&out, "%-58s %8d", name, len(spans))
	for _, part := range []float64{0.5, 0.99, 1} {
		at := int(math.Ceil(part*float64(len(spans)))) - 1
		fmt.Fprintf(&out, " %8s", spans[max(at, 0)])
	}
	return out.String() + "\n"
}

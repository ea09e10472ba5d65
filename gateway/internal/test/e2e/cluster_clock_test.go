package e2e_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// clockAhead is the variable that shifts the clock of programWithClock, in seconds.
const clockAhead = "FOREBAY_TEST_CLOCK_AHEAD"

// programWithClock returns the program with a shiftable wall clock. The system cannot give one
// process another time, so the build replaces time.Now. Forebay's source is unchanged.
func programWithClock(t *testing.T) string {
	t.Helper()
	source := filepath.Join(answer(t, "go", "env", "GOROOT"), "src", "time")
	const now = "sec, nsec, mono := runtimeNow()\n\tif mono == 0"
	return variant(t, "clock", map[string]string{
		filepath.Join(source, "time.go"): changed(t, filepath.Join(source, "time.go"), now,
			"sec, nsec, mono := runtimeNow()\n\tsec += clockAhead\n\tif mono == 0"),
		filepath.Join(source, "ahead.go"): `package time

import "syscall"

var clockAhead = func() int64 {
	text, _ := syscall.Getenv("` + clockAhead + `")
	seconds, _ := atoi(text)
	return int64(seconds)
}()
`,
	})
}

// FAULTS row 25: one clock is an hour ahead, one is right, and one is an hour behind. A node's
// clock jumps at each restart. The cuts stay in order under every leader.
func TestClusterClocksApart(t *testing.T) {
	faults(t)
	c := newCluster(t, 171, clusterOptions{})
	clocks := []time.Duration{time.Hour, 0, -time.Hour}
	with := func(ahead time.Duration) func(*exec.Cmd) {
		return func(cmd *exec.Cmd) {
			cmd.Path = programWithClock(t)
			cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%d", clockAhead, int64(ahead/time.Second)))
		}
	}
	for i, n := range c.nodes {
		n.prepare = with(clocks[i])
	}
	// In later rounds two clocks agree on an hour ahead. For them the oldest batches are past the
	// retention of two hours, so they rightly go once they are delivered.
	c.pruned = soak()
	c.form(1000)
	for round := range size(nodes, 12) {
		node := round % nodes
		f := c.failNode(node, c.nodes[node].kill9)
		clock := clocks[(node+round/nodes+1)%nodes]
		c.nodes[node].prepare = with(clock)
		t.Logf("row 25: %s killed: %s; its clock is %s ahead from now on", nodeID(node), f, clock)
		c.up()
		c.awaitBalanced(time.Minute)
	}
	c.finish() // also checks the times of the cuts
}

package node

import (
	"testing"
	"time"
)

// HARD-CASES 58: a node follows its file at a start, even a stale one.
func TestNodesWithOtherSharedKeysAreReported(t *testing.T) {
	t.Parallel()
	c := newTrio(t, newBroker(t, trioPartitions, "clicks"), "clicks")
	c.places[2].interval = 150 * time.Millisecond
	c.start()
	stale := c.nodes[2].currentSetup().Fingerprint
	c.nodes[0].awaitProblem("config", "different shared settings", "n3 has "+stale)
	c.nodes[2].awaitProblem("config", "n3 has fingerprint "+stale, "n1 has", "n2 has")
	if differing := c.nodes[0].inCluster().AskOthers(t.Context()).Differing; len(differing) != 1 {
		t.Errorf("n1 differs from %v", differing)
	}
}

package node

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"testing"
	"time"

	"forebay/internal/storage/repair/mend"
	"forebay/internal/test/await"
)

// Two nodes each have a different lane that cannot be repaired. If both left at once, no lane
// would have a majority.
func TestTwoNodesBeginAnew(t *testing.T) {
	t.Parallel()
	c := formed(t)
	c.produce(0, 50)
	c.awaitDelivered(50)
	var before []string
	for i, stable := range map[int]string{1: "data/lanes/0/stable.db", 2: "data/lanes/1/stable.db"} {
		c.nodes[i].stop()
		if err := os.Truncate(c.places[i].path(stable), 0); err != nil {
			t.Fatal(err)
		}
		before = append(before, c.places[i].incarnation())
	}
	c.start(1, 2)
	c.awaitReady()
	for _, i := range []int{1, 2} {
		if slices.Contains(before, c.places[i].incarnation()) {
			t.Errorf("node %d has forgotten for whom it voted, and is the same", i+1)
		}
	}
	c.produce(50, 50)
	c.awaitDelivered(100)
	c.nodes[0].stop() // the other two form a majority again
	c.produce(100, 50)
	c.awaitDelivered(150)
	c.nodes[1].stop()
	c.nodes[2].stop()
	c.wantOnce(150)
}

// Both lanes are dropped in one step. Otherwise the node could have its vote back when it drops
// the second.
func TestTwoLanesAreForgottenTogether(t *testing.T) {
	t.Parallel()
	d, err := openNow(t, claimed(t), "n1", "g")
	if err != nil {
		t.Fatal(err)
	}
	for k := range uint32(2) {
		if _, err := d.MakeLane(k); err != nil {
			t.Fatal(err)
		}
		if err := d.RecordLane(k); err != nil {
			t.Fatal(err)
		}
	}
	n := newNode(Options{Config: newPlace(t, nil, "clicks").config(), Logger: discard()}, thisMachine())
	n.fail(&mend.RebuildError{Lane: 1, Cause: errDamaged})
	if err := n.quarantineLanes(d, &mend.RebuildError{Lane: 0, Cause: errDamaged}); err != nil {
		t.Fatal(err)
	}
	for k := range uint32(2) {
		if _, err := os.Stat(d.LanePath(k)); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("lane %d is still there: %v", k, err)
		}
	}
	if len(d.Identity().Lanes) > 0 {
		t.Errorf("lanes %d are said to be there", d.Identity().Lanes)
	}
	// Any other failure still ends the node.
	if _, err := d.MakeLane(0); err != nil {
		t.Fatal(err)
	}
	forgotten := time.Now()
	await.That(t, "another name for a quarantine", func() bool { return time.Since(forgotten) > time.Millisecond })
	n.fail(errDamaged)
	if err := n.quarantineLanes(d, &mend.RebuildError{Lane: 0, Cause: nil}); !errors.Is(err, errDamaged) {
		t.Errorf("a node whose disk fails goes on: %v", err)
	}
}

var errDamaged = errors.New("damaged")

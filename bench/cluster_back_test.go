package bench

import (
	"fmt"
	"os"
	"strconv"
	"syscall"
	"testing"
	"time"

	"forebay/replicate"
)

// TestClusterWipedNode measures how long an emptied node takes to vote again, and the lane's
// intake meanwhile. The log holds FOREBAY_BENCH_TAIL GB of undelivered data (default 5).
func TestClusterWipedNode(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: writes 15 GB; run it with `make bench NAME=cluster`")
	}
	tail, err := strconv.ParseFloat(os.Getenv("FOREBAY_BENCH_TAIL"), 64)
	if err != nil {
		tail = 5
	}
	const size = 256 << 10
	o := newOurs(t, 1, size)
	defer o.close()
	var alone []measurement
	for filled := 0.0; filled < tail*1e9; filled += clusterSlice {
		alone = append(alone, fill(t, o, 1, size))
	}
	leader, wiped := -1, -1
	for i, l := range o.lanes {
		if l.Status().Role == "leader" {
			leader = i
		} else {
			wiped = i
		}
	}
	o.ends[wiped]()
	if err := os.RemoveAll(o.place(o.nodes[wiped], 0)); err != nil {
		t.Fatal(err)
	}
	two := fill(t, o, 1, size) // two disks are written
	o.nodes[wiped].Incarnation[0] += 100
	// A hub is bound to its data directory, so the node needs a new hub too.
	if err := o.hubs[wiped].Close(); err != nil {
		t.Fatal(err)
	}
	o.hubs[wiped] = openHub(t, o.nodes[wiped], 1)
	for i, h := range o.hubs {
		if i != wiped {
			h.SetPeer(o.nodes[wiped].Node, o.hubs[wiped].Addr().String())
			o.hubs[wiped].SetPeer(o.nodes[i].Node, h.Addr().String())
		}
	}
	start := time.Now()
	o.open(o.place(o.nodes[wiped], 0), 0, 1, wiped, true, make(chan *replicate.Term, 1))
	back := o.lanes[len(o.lanes)-1]
	if err := o.lanes[leader].Learn(t.Context(), o.nodes[wiped]); err != nil {
		t.Fatal(err)
	}
	var meanwhile []measurement
	last := o.lanes[leader].Status().Last
	for back.Status().Last < last {
		meanwhile = append(meanwhile, fill(t, o, 1, size))
	}
	if err := o.lanes[leader].Promote(t.Context(), o.nodes[wiped]); err != nil {
		t.Fatal(err)
	}
	took := time.Since(start)
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		t.Fatal(err)
	}
	fmt.Printf("\nA wiped node with a tail of %.1f GB has its vote back after %.0f s (%.0f MB/s beside an intake of %.0f MiB/s; before, with three disks, %.0f, with two %.0f). "+
		"Peak memory of all three nodes, with the %d MiB that a turn takes in: %d MiB.\n",
		tail, took.Seconds(), tail*1e3/took.Seconds(), medianOf(meanwhile, measurement.rate), medianOf(alone,
			measurement.rate), two.rate(), clusterSlice>>20, used.Maxrss>>10)
}

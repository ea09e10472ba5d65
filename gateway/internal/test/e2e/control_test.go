package e2e_test

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"forebay/internal/test/await"
)

// The time limits that FAULTS sets for three nodes. `make faults` fails if one is exceeded. Other
// runs only print the times.
const (
	takesOver    = 3 * time.Second     // row 1: until others take over a killed node's lanes
	followerGone = time.Second         // row 2: a lane's pause when a follower is killed
	diskGone     = 5 * time.Second     // row 15: until others lead after a disk is full
	afterStall   = 3 * time.Second     // row 18: the same, after the watchdog's limit
	cutOff       = 5 * time.Second     // row 21: the same, after a leader was cut off
	restarted    = 3 * time.Second / 2 // row 36: a lane's pause in a rolling restart
	healed       = 10 * time.Second    // all rows: until work resumes after a fault
)

// span is an interval of time.
type span struct{ from, to time.Time }

func (s span) took() time.Duration { return s.to.Sub(s.from) }

func shorter(a, b span) int { return cmp.Compare(a.took(), b.took()) }

func (s span) String() string { return s.took().Round(time.Millisecond).String() }

// control is a control experiment beside the cluster. It repeats a short sleep and a small sync on
// the same disk. If that takes long, the machine stalled, not Forebay.
type control struct {
	mu     sync.Mutex
	looked time.Time // the end of the latest round
	stalls []span
}

const (
	controlEvery = 50 * time.Millisecond
	// controlLate is the delay that two busy processors may cause without a stall.
	controlLate = 50 * time.Millisecond
	// A stall as long as a follower's timeout also costs an election.
	electionAfter = 500 * time.Millisecond
	electionCosts = 2 * time.Second
)

// newControl starts the experiment. It runs until the test ends.
func newControl(t *testing.T) *control {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "control"))
	if err != nil {
		t.Fatal(err)
	}
	c := &control{}
	ctx, cancel := context.WithCancel(context.Background())
	var looking sync.WaitGroup
	looking.Go(func() {
		for ctx.Err() == nil {
			due := time.Now().Add(controlEvery)
			select {
			case <-time.After(controlEvery):
			case <-ctx.Done():
			}
			if _, err := file.WriteAt([]byte{1}, 0); err != nil {
				t.Errorf("the control's disk: %v", err)
				return
			}
			if err := file.Sync(); err != nil {
				t.Errorf("the control's disk: %v", err)
				return
			}
			c.saw(span{due, time.Now()})
		}
	})
	t.Cleanup(func() {
		cancel()
		looking.Wait()
		file.Close()
		t.Logf("the machine stood still %d times, for %s at most", len(c.stalls),
			slices.MaxFunc(append(c.stalls, span{}), shorter))
	})
	return c
}

// saw records a round, and a stall if the round was late.
func (c *control) saw(late span) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.looked = late.to
	if late.took() > controlLate {
		c.stalls = append(c.stalls, late)
	}
}

// knows reports whether the rounds have covered the time up to at.
func (c *control) knows(at time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.looked.After(at)
}

// cost returns how much of a span the machine's stalls took.
func (c *control) cost(of span) (cost time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.stalls {
		from, to := s.from, s.to
		if from.Before(of.from) {
			from = of.from
		}
		if to.After(of.to) {
			to = of.to
		}
		if from.Before(to) {
			cost += to.Sub(from)
			if s.took() >= electionAfter {
				cost += electionCosts
			}
		}
	}
	return cost
}

// exceeds reports whether a span is longer than most, without the machine's stalls.
func (c *control) exceeds(s span, most time.Duration) bool {
	return s.took()-c.cost(s) > most
}

// limit fails the test if a span is longer than FAULTS allows, without the machine's stalls.
func (c *cluster) limit(what string, most time.Duration, spans ...span) {
	c.t.Helper()
	if c.control == nil {
		return
	}
	for _, s := range spans {
		await.That(c.t, "the control", func() bool { return c.control.knows(s.to) })
		if c.control.exceeds(s, most) {
			c.t.Errorf("%s: %s, the limit is %s; the machine cost %s of it", what, s, most,
				c.control.cost(s).Round(time.Millisecond))
		}
	}
}

// goesOn checks, under load, how soon every lane takes in records after a fault has ended.
func (c *cluster) goesOn(since time.Time) {
	c.t.Helper()
	if c.control == nil || c.endLoad == nil {
		return
	}
	for lane := range uint32(nodes) {
		var taken []time.Time
		await.That(c.t, "work to go on", func() bool {
			taken = c.monitor.taken(lane, since)
			return len(taken) > 0
		}, c.show)
		c.limit("work goes on after the fault", healed, span{since, taken[0]})
	}
}

// Only the control's stalls are deducted from a measured time.
func TestOnlyTheMachineIsExcused(t *testing.T) {
	at := func(ms int) time.Time { return time.Unix(0, 0).Add(time.Duration(ms) * time.Millisecond) }
	c := &control{}
	for _, late := range []span{{at(0), at(20)}, {at(900), at(1100)}, {at(1500), at(1600)}, {at(1950), at(2100)}, {at(5000), at(5600)}} {
		c.saw(late)
	}
	for _, x := range []struct {
		of   span
		want time.Duration
	}{
		{span{at(0), at(800)}, 0},
		{span{at(1000), at(2000)}, 250 * time.Millisecond},
		{span{at(4000), at(5500)}, 500*time.Millisecond + electionCosts},
	} {
		if got := c.cost(x.of); got != x.want {
			t.Errorf("%s to %s: %s, want %s", x.of.from, x.of.to, got, x.want)
		}
		own := x.of.took() - x.want
		if c.exceeds(x.of, own) || !c.exceeds(x.of, own-time.Millisecond) {
			t.Errorf("%s to %s does not count as %s", x.of.from, x.of.to, own)
		}
	}
}

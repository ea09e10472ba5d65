package batcher

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/record"
)

// dice draws random faults, one at a time. They depend only on a seed.
type dice struct {
	mu  sync.Mutex
	rng *rand.Rand
}

func (d *dice) roll(n int) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.rng.IntN(n)
}

// TestRandomFaults runs terms of random length against sinks with random faults,
// and compares what arrived with what was cut.
func TestRandomFaults(t *testing.T) {
	for seed := range uint64(150) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { randomFaults(t, seed) })
		})
	}
}

func randomFaults(t *testing.T, seed uint64) {
	luck := &dice{rng: rand.New(rand.NewPCG(seed, 0))}
	var healed atomic.Bool
	l := newFakeLog("a", "b")
	l.onDone = func() error {
		if !healed.Load() && luck.roll(10) == 0 {
			return errDown
		}
		return nil
	}
	sinks := map[string]*fakeSink{"a": newFakeSink(), "b": newFakeSink()}
	for name, s := range sinks {
		own := &dice{rng: rand.New(rand.NewPCG(seed, uint64(name[0])))}
		s.refuse = func(rec *record.Record) string {
			if name == "b" && rec.Offset%7 == 0 {
				return "seven"
			}
			return ""
		}
		fault := func(ctx context.Context, _ int) error {
			if healed.Load() {
				return nil
			}
			switch own.roll(10) {
			case 0:
				return errDown
			case 1:
				<-ctx.Done()
				return ctx.Err()
			case 2:
				time.Sleep(3 * time.Second)
			}
			return nil
		}
		s.before, s.write = fault, fault
	}
	term := func() *bench {
		a, b := sinks["a"].config("a"), sinks["b"].config("b")
		b.Refused = Park
		a.OpenBatches, b.OpenBatches = seed&1 == 0, seed&2 == 0
		return run(t, testConfig(a, b), l)
	}
	offset := int64(0)
	for range 1 + luck.roll(3) {
		r := term()
		for range 1 + luck.roll(8) {
			offset++
			l.accept("t", offset)
			pass(time.Duration(1+luck.roll(20_000)) * time.Millisecond)
		}
		r.end()
	}
	healed.Store(true)
	r := term()
	pass(time.Hour)
	r.end()
	checkOracle(t, l, sinks, offset)
}

func checkOracle(t *testing.T, l *fakeLog, sinks map[string]*fakeSink, last int64) {
	t.Helper()
	for name, s := range sinks {
		var got []int64
		next := uint64(1)
		for _, d := range s.took() {
			switch {
			case d.Seq == next:
				got, next = append(got, d.Offsets...), next+1
			case d.Seq != next-1:
				t.Errorf("sink %s: batch %d after %d", name, d.Seq, next-1)
			}
		}
		var want []int64
		for o := int64(1); o <= last; o++ {
			if name == "a" || o%7 != 0 {
				want = append(want, o)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("sink %s has %v, want %v", name, got, want)
		}
		if s.brokenContract != "" {
			t.Errorf("sink %s was %s", name, s.brokenContract)
		}
	}
	refused := 0
	for _, line := range l.refused {
		refused += len(strings.Fields(line)) - 3
	}
	expect(t, "refusals recorded", refused, int(last/7))
}

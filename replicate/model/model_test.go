package model

import (
	"bytes"
	"os"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"forebay/replicate/state"
)

// quickSeeds is the number of seeds in a plain `go test`. `make seeds` plays 10,000.
const quickSeeds = 60

// number reads an environment variable.
func number(t *testing.T, name string, def uint64) uint64 {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return def
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

// A seed always plays the same run, so a failure can be replayed.
func TestASeedIsOneRun(t *testing.T) {
	for seed := range uint64(10) {
		var runs [2]*World
		for i := range runs {
			runs[i] = newWorld(seed, None)
			runs[i].tracing = true
			runs[i].play()
		}
		if a, b := runs[0], runs[1]; !slices.Equal(a.trace, b.trace) ||
			!bytes.Equal(a.oracle.ref.Marshal(nil), b.oracle.ref.Marshal(nil)) {
			t.Errorf("seed %d is two runs", seed)
		}
	}
}

// In each of these runs, a stale entry would skip or repeat a record.
func TestStaleEntriesAreNotRepeated(t *testing.T) {
	for _, seed := range []uint64{3899, 13464, 13694, 20852, 26516} {
		if v := Run(seed, None); v != nil {
			t.Error(v)
		}
	}
}

// TestSeeds checks invariants 2 to 7 of ARCHITECTURE.md at every step of many runs. FOREBAY_SEEDS
// is the number of runs. FOREBAY_SEED is the first seed, which replays a failure.
func TestSeeds(t *testing.T) {
	first, n := number(t, "FOREBAY_SEED", 0), number(t, "FOREBAY_SEEDS", quickSeeds)
	var next, played atomic.Uint64
	var players sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		players.Go(func() {
			for {
				i := next.Add(1) - 1
				if i >= n {
					return
				}
				if v := Run(first+i, None); v != nil {
					t.Error(v)
				}
				played.Add(1)
			}
		})
	}
	players.Wait()
	t.Logf("%d seeds of the modelled cluster were played, from %d on", played.Load(), first)
}

// The seeds of a plain run must send, redrive and park letters. Otherwise they prove nothing about
// letters.
func TestSeedsHaveLetters(t *testing.T) {
	seen := map[string]int{}
	for seed := uint64(1); seed < quickSeeds; seed += 2 {
		w := newWorld(seed, None)
		w.play()
		for i, e := range w.oracle.entries {
			if e.data != nil && ok(w.oracle.outcomes[i]) {
				kind, _ := state.Describe(e.data)
				seen[kind]++
			}
		}
	}
	if seen["send"] == 0 || seen["redrive"] == 0 || seen["park"] == 0 {
		t.Errorf("accepted entries: %v", seen)
	}
	t.Log(seen)
}

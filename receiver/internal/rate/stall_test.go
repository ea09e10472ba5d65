package rate

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// late returns the delay of a claim's wake-up, in nanoseconds.
type late func(*rand.Rand) float64

// stalls delays random wake-ups by the given duration. Each has a chance of 1/one.
func stalls(one int, by time.Duration) late {
	return func(rng *rand.Rand) float64 {
		if rng.IntN(one) == 0 {
			return float64(by)
		}
		return 0
	}
}

// once delays only the nth wake-up.
func once(nth int, by time.Duration) late {
	n := 0
	return func(*rand.Rand) float64 {
		n++
		if n == nth {
			return float64(by)
		}
		return 0
	}
}

// TestStallsAreMadeGood: claims wake late, and no window exceeds the limit. Delays up to the burst
// cost nothing. Longer ones are recovered while they take less than half a percent of the time.
func TestStallsAreMadeGood(t *testing.T) {
	const second, seconds = float64(time.Second), 60
	for _, rate := range []float64{500, 5000, 100_000} {
		for name, c := range map[string]struct {
			claims int
			late   late
			least  float64 // lowest share of the rate over the whole run
		}{
			"8 ms each time":            {1, func(rng *rand.Rand) float64 { return rng.Float64() * 8e6 }, 0.999},
			"16 ms each time":           {1, func(rng *rand.Rand) float64 { return rng.Float64() * 16e6 }, 0.94},
			"25 ms each time, 4 claims": {4, func(rng *rand.Rand) float64 { return rng.Float64() * 25e6 }, 0.998},
			"50 ms, now and then":       {4, stalls(100, 50*time.Millisecond), 0.998},
			"200 ms, once":              {1, once(1000, 200*time.Millisecond), 0.9995},
			"all the time":              {1, stalls(3, 50*time.Millisecond), 0},
		} {
			t.Run(fmt.Sprintf("rate=%v/%s", rate, name), func(t *testing.T) {
				t.Parallel()
				events := drainLate(NewLimiter(Limits{Records: rate}, nil), c.claims, 100, seconds*second, c.late)
				total := 0.0
				for _, e := range events {
					total += e.units
				}
				if total < c.least*seconds*rate {
					t.Errorf("%.4f of the rate over all, at least %v", total/seconds/rate, c.least)
				}
				for window, most := range map[float64]float64{second: 1.024, 5 * second: 1.009} {
					if got := busiest(events, window) / (window / second) / rate; got > most {
						t.Errorf("%.4f of the rate in some %v, at most %v", got, time.Duration(window), most)
					}
				}
			})
		}
	}
}

// TestIdleTimeIsNotMadeGood: the limiter catches up only on time in which records were waiting.
func TestIdleTimeIsNotMadeGood(t *testing.T) {
	const second, rate = float64(time.Second), 5000
	l := NewLimiter(Limits{Records: rate}, nil)
	var part Bucket
	for now := 0.0; now < second; now += 5e6 { // a trickle, below the rate
		g, wait := l.try(now, &part, 1, 100)
		if wait != 0 {
			t.Fatalf("a trickle waits %v", wait)
		}
		l.reconcile(now, &part, g, 1, 100)
	}
	taken := 0
	for now := 100 * second; now < 101*second; now += 1e6 {
		for {
			g, wait := l.try(now, &part, atOnce, 100)
			if wait > 0 {
				break
			}
			l.reconcile(now, &part, g, g.Records, 100*g.Records)
			taken += g.Records
		}
	}
	if most := rate*1.0101 + 1; float64(taken) > most {
		t.Errorf("%d records in the second after the idle time, at most %v", taken, most)
	}
}

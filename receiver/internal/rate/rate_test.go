package rate

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"
)

// event records how many units were taken at one moment of virtual time.
type event struct {
	at    float64 // nanoseconds
	units float64
}

// busiest returns the highest sum of units in any half-open window of the given length.
func busiest(events []event, window float64) float64 {
	sum, most, first := 0.0, 0.0, 0
	for _, e := range events {
		for events[first].at <= e.at-window {
			sum -= events[first].units
			first++
		}
		sum += e.units
		most = max(most, sum)
	}
	return most
}

// drain lets claims read an endless backlog for total nanoseconds of virtual time. Each wake-up
// has a random delay of at most late nanoseconds.
func drain(l *Limiter, claims, size int, total, late float64) []event {
	return drainLate(l, claims, size, total, func(rng *rand.Rand) float64 { return rng.Float64() * late })
}

// drainLate is like drain, but the function late gives the delay of each wake-up.
func drainLate(l *Limiter, claims, size int, total float64, late func(*rand.Rand) float64) []event {
	rng := rand.New(rand.NewPCG(1, 2))
	parts := make([]Bucket, claims)
	wake := make([]float64, claims)
	var events []event
	for {
		c := 0
		for i := range wake {
			if wake[i] < wake[c] {
				c = i
			}
		}
		now := wake[c]
		if now >= total {
			return events
		}
		g, wait := l.try(now, &parts[c], atOnce+1, size)
		if wait > 0 {
			wake[c] = now + float64(wait) + late(rng)
			continue
		}
		n := min(g.Records, 1+rng.IntN(atOnce)) // a batch may have fewer left than granted
		if !math.IsInf(g.Bytes, 1) {
			n = min(n, max(1, int(g.Bytes)/size))
		}
		l.reconcile(now, &parts[c], g, n, n*size)
		events = append(events, event{now, float64(n)})
		wake[c] = now + rng.Float64()*float64(10*time.Microsecond)
	}
}

// TestRatesInEveryWindow checks the promised accuracy. The rate is at most 3 % above the limit in
// a second, and 1 % in five, or one record if that is more. It is at most 5 % below the limit from
// the first second on.
func TestRatesInEveryWindow(t *testing.T) {
	const second = float64(time.Second)
	for _, rate := range []float64{1, 2, 3, 7, 10, 33, 34, 49, 50, 51, 99, 100, 150, 1000, 5000, 123456, 1e6} {
		for _, claims := range []int{1, 7} {
			for _, late := range []float64{0, float64(800 * time.Microsecond)} {
				t.Run(fmt.Sprintf("rate=%v/claims=%d/late=%v", rate, claims, time.Duration(late)), func(t *testing.T) {
					l := NewLimiter(Limits{Records: rate}, nil)
					seconds := 12.0
					if rate > 1e4 {
						seconds = 6
					}
					events := drain(l, claims, 100, seconds*second, late)
					if got, most := busiest(events, second), math.Max(rate*1.03, math.Ceil(rate)); got > most {
						t.Errorf("%v records in one second, at most %v", got, most)
					}
					if got, most := busiest(events, 5*second), math.Max(rate*5.05, math.Ceil(5*rate)); got > most {
						t.Errorf("%v records in five seconds, at most %v", got, most)
					}
					for s := range int(seconds) {
						in := 0.0
						for _, e := range events {
							if e.at >= float64(s)*second && e.at < float64(s+1)*second {
								in += e.units
							}
						}
						if least := math.Floor(rate * 0.95); in < least {
							t.Errorf("second %d: %v records, at least %v", s, in, least)
						}
					}
				})
			}
		}
	}
}

func TestByteRateInEveryWindow(t *testing.T) {
	const second, rate = float64(time.Second), 1e6
	l := NewLimiter(Limits{Bytes: rate}, nil)
	events := drain(l, 3, 700, 12*second, 0)
	for i := range events {
		events[i].units *= 700
	}
	if got := busiest(events, second); got > 1.03*rate {
		t.Errorf("%v bytes in one second", got)
	}
	if got := busiest(events, 5*second); got > 5*1.01*rate || got < 5*0.95*rate {
		t.Errorf("%v bytes in five seconds", got)
	}
}

// TestRecordLargerThanTheBurstIsPaidBack: at 1 MB/s, a record of 20 MB passes at once. Then
// nothing passes for 20 s.
func TestRecordLargerThanTheBurstIsPaidBack(t *testing.T) {
	l := NewLimiter(Limits{Bytes: 1e6}, nil)
	var part Bucket
	g, wait := l.try(0, &part, 1, 20e6)
	if wait != 0 || g.Records != 1 {
		t.Fatalf("grant %v, wait %v", g, wait)
	}
	l.reconcile(0, &part, g, 1, 20e6)
	if _, wait := l.try(float64(time.Second), &part, 1, 10); wait != 19*time.Second {
		t.Errorf("wait %v, want 19s", wait)
	}
	if _, wait := l.try(20*float64(time.Second), &part, 1, 10); wait != 0 {
		t.Errorf("the debt is paid, but wait %v", wait)
	}
}

func TestPartitionRate(t *testing.T) {
	const second = float64(time.Second)
	l := NewLimiter(Limits{PerPartition: 100}, nil)
	events := drain(l, 5, 100, 6*second, 0)
	if got := busiest(events, 5*second); got > 5*5*100*1.01 || got < 5*5*95 {
		t.Errorf("%v records in five seconds of five partitions at 100/s", got)
	}
}

// TestStartsEmpty: a limiter that was made long ago gives no burst to its first record.
func TestStartsEmpty(t *testing.T) {
	l := NewLimiter(Limits{Records: 5000}, nil)
	var part Bucket
	if g, _ := l.try(1e12, &part, 64, 1); g.Records != 1 {
		t.Errorf("granted %d at once", g.Records)
	}
}

func TestNoLimitGrantsAll(t *testing.T) {
	l := NewLimiter(Limits{}, nil)
	var part Bucket
	g, wait := l.try(0, &part, 65, 1)
	if g.Records != 65 || wait != 0 || !math.IsInf(g.Bytes, 1) {
		t.Errorf("grant %v, wait %v", g, wait)
	}
}

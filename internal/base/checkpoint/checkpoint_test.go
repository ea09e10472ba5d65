package checkpoint

import (
	"testing"
	"time"
)

func TestInterval(t *testing.T) {
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		retention, oldest time.Duration
		parked            int64
		want              time.Duration
	}{
		"default":                     {day, day + time.Minute, 1 << 30, 3 * time.Hour},
		"no retention":                {0, 0, 0, MinInterval},
		"a sink that lags":            {time.Hour, 2 * time.Hour, 0, time.Hour / 8},
		"a stalled sink":              {time.Minute, 16 * day, 0, day},
		"many parked records":         {time.Minute, 0, 100 << 20, 400 * time.Second},
		"a batch dated in the future": {time.Hour, -day, 0, time.Hour / 8},
	} {
		if got := Interval(c.retention, c.oldest, c.parked); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestHistoryKeepsTheNewestCheckpoints(t *testing.T) {
	h := Parse("")
	if h.Newest() != 0 {
		t.Errorf("an empty history is %+v", h)
	}
	for i := range int64(14) {
		h = Parse(h.With(uint64(i+1), 1000*i).String())
	}
	if got, want := h.String(), "13000 14 13 12 11 10 9 8 7 6 5 4 3"; got != want || h.Newest() != 14 {
		t.Errorf("the history is %q, want %q", got, want)
	}
	for now, want := range map[int64]bool{12_999: true, 13_000: false, 22_999: false, 23_000: true} {
		if h.Due(now, MinInterval) != want {
			t.Errorf("due at %d: %t", now, !want)
		}
	}
}

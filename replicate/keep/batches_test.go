package keep

import (
	"testing"
	"time"
)

// steps returns a view of the batches from first to last. They are cut a second apart, and have 10
// bytes each. The log shrinks only in steps of snapshotEvery batches.
func steps(first, last, delivered uint64, snapshotEvery int64) View {
	return View{
		First: first, Last: last, Delivered: delivered,
		CutAt: func(seq uint64) int64 { return int64(seq) * 1000 },
		Count: func(seq uint64) uint64 { return seq + 1 - first },
		Freed: func(seq uint64) int64 { return 10 * (int64(seq-first+1) / snapshotEvery * snapshotEvery) },
	}
}

func TestDueByTime(t *testing.T) {
	for _, tt := range []struct {
		name      string
		view      View
		retention time.Duration
		now       int64
		want      uint64
	}{
		{"nothing kept", steps(5, 4, 4, 1), time.Second, 100_000, 0},
		{"nothing cut", steps(1, 0, 0, 1), time.Second, 100_000, 0},
		{"none old enough", steps(1, 9, 9, 1), time.Minute, 60_999, 0},
		{"exactly old enough", steps(1, 9, 9, 1), time.Minute, 61_000, 1},
		{"some old enough", steps(1, 9, 9, 1), time.Minute, 64_500, 4},
		{"all old enough", steps(1, 9, 9, 1), time.Minute, 1_000_000, 9},
		{"only delivered ones", steps(1, 9, 3, 1), time.Minute, 1_000_000, 3},
		{"none delivered", steps(1, 9, 0, 1), time.Minute, 1_000_000, 0},
		{"delivered before the first kept", steps(4, 9, 3, 1), time.Minute, 1_000_000, 0},
		{"a clock that went back", steps(1, 9, 9, 1), time.Minute, -1_000_000, 0},
		{"no retention", steps(1, 9, 9, 1), 0, 5_000, 5},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := DueByTime(tt.view, tt.retention, tt.now); got != tt.want {
				t.Errorf("got %d, want %d", got, tt.want)
			}
		})
	}
}

// TestDueAcrossNumbersGivenUp: batches 1 to 3 and 1001 to 1003 are there, all delivered.
func TestDueAcrossNumbersGivenUp(t *testing.T) {
	kept := []uint64{1, 2, 3, 1001, 1002, 1003}
	count := func(seq uint64) (n uint64) {
		for _, k := range kept {
			if k <= seq {
				n++
			}
		}
		return n
	}
	view := View{
		First: 1, Last: 1003, Delivered: 1003, Count: count,
		CutAt: func(seq uint64) int64 { return int64(count(seq)) * 1000 },
		Freed: func(seq uint64) int64 { return int64(count(seq)) * 10 },
	}
	for _, tt := range []struct {
		name string
		got  uint64
		want uint64
	}{
		{"by time", DueByTime(view, time.Second, 5000), 1001},
		{"by time, before them", DueByTime(view, time.Second, 4000), 1000},
		{"by bytes", DueByRoom(view, Limits{MaxBytes: 160}, Usage{Bytes: 190}), 1001},
		{"by number", DueByRoom(view, Limits{MaxBatches: 4}, Usage{Batches: 6}), 3},
		{"by number, behind them", DueByRoom(view, Limits{MaxBatches: 2}, Usage{Batches: 6}), 1002},
		{"left", Usage{Batches: 6}.After(view, 1001).Batches, 2},
	} {
		if tt.got != tt.want {
			t.Errorf("%s: %d, want %d", tt.name, tt.got, tt.want)
		}
	}
}

// leaving returns a view in which this many deleted bytes are still on disk.
func leaving(v View, bytes int64) View {
	freed := v.Freed
	v.Freed = func(seq uint64) int64 { return bytes + freed(seq) }
	return v
}

func TestDueByRoom(t *testing.T) {
	maxBytes := Limits{MaxBytes: 160} // released down to 150
	minFree := Limits{MinFree: 80}    // released up to 90
	maxBatches := Limits{MaxBatches: 16}
	for _, tt := range []struct {
		name   string
		view   View
		limits Limits
		usage  Usage
		want   uint64
	}{
		{"no limits", steps(1, 9, 9, 1), Limits{}, Usage{Bytes: 1 << 40}, 0},
		{"below the bound", steps(1, 9, 9, 1), maxBytes, Usage{Bytes: 150}, 0},
		{"as few as help", steps(1, 9, 9, 1), maxBytes, Usage{Bytes: 161}, 2},
		{"up to a snapshot", steps(1, 9, 9, 4), maxBytes, Usage{Bytes: 161}, 4},
		{"all when that is not enough", steps(1, 9, 9, 1), maxBytes, Usage{Bytes: 1000}, 9},
		{"not more than frees anything", steps(1, 9, 9, 4), maxBytes, Usage{Bytes: 1000}, 8},
		{"nothing where nothing is freed", steps(1, 9, 9, 10), maxBytes, Usage{Bytes: 1000}, 0},
		{"never undelivered ones", steps(1, 9, 2, 1), maxBytes, Usage{Bytes: 1000}, 2},
		{"nothing delivered", steps(1, 9, 0, 1), maxBytes, Usage{Bytes: 1000}, 0},
		{"nothing delivered is left", steps(4, 9, 3, 1), maxBytes, Usage{Bytes: 1000}, 0},
		{"nothing kept", steps(4, 3, 3, 1), maxBytes, Usage{Bytes: 1000}, 0},
		{"in proportion to the lane", steps(1, 9, 9, 1), Limits{MaxBytes: 1600}, Usage{Bytes: 1560, Beside: 1040}, 2},
		{"all that is asked for, at the limit", steps(1, 9, 9, 1), Limits{MaxBytes: 1600}, Usage{Bytes: 1570, Beside: 1560}, 7},
		{"enough is leaving", leaving(steps(1, 9, 9, 1), 20), maxBytes, Usage{Bytes: 170, Leaving: 20}, 0},
		{"not enough is leaving", leaving(steps(1, 9, 9, 1), 20), maxBytes, Usage{Bytes: 180, Leaving: 20}, 1},
		{"enough comes free", leaving(steps(1, 9, 9, 1), 20), minFree, Usage{Free: 70, Leaving: 20}, 0},
		{"not enough comes free", leaving(steps(1, 9, 9, 1), 20), minFree, Usage{Free: 55, Leaving: 20}, 2},
		{"enough free", steps(1, 9, 9, 1), minFree, Usage{Free: 90}, 0},
		{"too little free", steps(1, 9, 9, 1), minFree, Usage{Free: 65}, 3},
		{"few batches", steps(1, 14, 14, 1), maxBatches, Usage{Batches: 14}, 0},
		{"many batches", steps(1, 18, 18, 1), maxBatches, Usage{Batches: 18}, 4},
		{"many undelivered batches", steps(1, 18, 1, 1), maxBatches, Usage{Batches: 18}, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := DueByRoom(tt.view, tt.limits, tt.usage); got != tt.want {
				t.Errorf("got %d, want %d", got, tt.want)
			}
		})
	}
}

func TestUsageAfterRelease(t *testing.T) {
	u := Usage{Bytes: 100, Free: 50, Batches: 9}
	for _, tt := range []struct {
		name    string
		leaving int64
		seq     uint64
		want    Usage
	}{
		{"nothing due", 0, 0, u},
		{"three", 0, 3, Usage{Bytes: 70, Free: 80, Batches: 6}},
		{"all", 0, 9, Usage{Bytes: 10, Free: 140, Batches: 0}},
		{"nothing due, some leaves", 5, 0, Usage{Bytes: 95, Free: 55, Batches: 9}},
		{"three, and some leaves", 5, 3, Usage{Bytes: 65, Free: 85, Batches: 6}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			u.Leaving = tt.leaving
			if got := u.After(leaving(steps(1, 9, 9, 1), tt.leaving), tt.seq); got != tt.want {
				t.Errorf("got %+v, want %+v", got, tt.want)
			}
		})
	}
}

func TestHeldBy(t *testing.T) {
	l := Limits{MaxBytes: 1000, MinFree: 500, MaxBatches: 100}
	fine := Usage{Bytes: 10, Free: 1000, Batches: 1}
	with := func(change func(*Usage)) Usage { u := fine; change(&u); return u }
	for _, tt := range []struct {
		name  string
		now   string
		usage Usage
		want  string
	}{
		{"room", "", fine, ""},
		{"at maxBytes", "", with(func(u *Usage) { u.Bytes = 1000 }), HeldMaxBytes},
		{"just below maxBytes", "", with(func(u *Usage) { u.Bytes = 999 }), ""},
		{"held by maxBytes, just below", HeldMaxBytes, with(func(u *Usage) { u.Bytes = 981 }), HeldMaxBytes},
		{"held by maxBytes, enough below", HeldMaxBytes, with(func(u *Usage) { u.Bytes = 979 }), ""},
		{"below minFree", "", with(func(u *Usage) { u.Free = 499 }), HeldMinFree},
		{"at minFree", "", with(func(u *Usage) { u.Free = 500 }), ""},
		{"held by minFree, just above", HeldMinFree, with(func(u *Usage) { u.Free = 505 }), HeldMinFree},
		{"held by minFree, enough above", HeldMinFree, with(func(u *Usage) { u.Free = 511 }), ""},
		{"too many batches", "", with(func(u *Usage) { u.Batches = 100 }), HeldMaxBatches},
		{"one reason gives way to another", HeldMaxBytes, with(func(u *Usage) { u.Free = 0 }), HeldMinFree},
		{"no limits", "", Usage{Bytes: 1 << 40}, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			limits := l
			if tt.name == "no limits" {
				limits = Limits{}
			}
			if got := HeldBy(tt.now, limits, tt.usage); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

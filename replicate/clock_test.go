package replicate

import (
	"sync/atomic"
	"testing"
	"time"

	"forebay/replicate/state"
)

// clocked is a lane whose clock moves only when the test sets it.
type clocked struct {
	*lane
	millis *atomic.Int64
}

var (
	today      = time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC)
	yearsAhead = today.AddDate(10, 0, 0)
)

const clockedRetention = 2 * time.Second

func startClocked(t *testing.T, change func(*Config)) clocked {
	t.Helper()
	millis := new(atomic.Int64)
	millis.Store(today.UnixMilli())
	cfg := testConfig(t, t.TempDir(), newMemStore())
	cfg.Clock = func() time.Time { return time.UnixMilli(millis.Load()) }
	cfg.Retention = clockedRetention
	change(&cfg)
	l := clocked{start(t, cfg), millis}
	l.bases("a")
	l.addSink("files")
	return l
}

// cutAt sets the clock, cuts a batch, and gives the batch's date.
func (l clocked) cutAt(clock time.Time) time.Time {
	l.t.Helper()
	l.millis.Store(clock.UnixMilli())
	l.mustAppend(seal(l.t, "a", l.next("a"), 1, 10))
	seq := l.LastSeq() + 1
	if err := l.term.Cut(l.t.Context(), seq, clock.UnixMilli()); err != nil {
		l.t.Fatal(err)
	}
	return time.UnixMilli(l.Lane.cutAt(seq))
}

func (l clocked) wantDate(clock, want time.Time) {
	l.t.Helper()
	if got := l.cutAt(clock); !got.Equal(want) {
		l.t.Fatalf("a batch cut at %v is dated %v, want %v", clock, got.UTC(), want)
	}
}

// wantToday cuts a batch with a correct clock, and checks its date. It allows 1 ms of difference,
// because the first batch after the log's time is set back is dated 1 ms later.
func (l clocked) wantToday(after time.Duration) {
	l.t.Helper()
	clock := today.Add(after)
	if got := l.cutAt(clock); got.Sub(clock).Abs() > time.Millisecond {
		l.t.Fatalf("a batch cut at %v is dated %v", clock, got.UTC())
	}
}

// TestAClockThatWasYearsAhead: HARD-CASES 8. While a node runs 0.2, the log's time stays ahead, as
// it does in 0.2. The time is corrected after the upgrade.
func TestAClockThatWasYearsAhead(t *testing.T) {
	var version atomic.Uint32
	version.Store(2)
	l := startClocked(t, func(c *Config) {
		c.Readable = func(entry []byte) error { return state.Version(version.Load()).Allows(entry) }
	})
	l.wantDate(yearsAhead, yearsAhead)
	l.wantDate(today, yearsAhead.Add(time.Millisecond))
	version.Store(uint32(state.Newest))
	l.wantToday(0)
	l.wantToday(time.Second)
	if got := l.Lane.cutAt(1); got != yearsAhead.UnixMilli() {
		t.Errorf("the date of batch 1 changed to %d", got)
	}
	for seq := range uint64(4) {
		l.done("files", seq+1)
	}
	if moved, err := l.term.release(0, true); moved || err != nil || l.FirstSeq() != 1 {
		t.Fatalf("batch %d is the first before the retention is over (%v)", l.FirstSeq(), err)
	}
	l.millis.Store(today.Add(clockedRetention + 500*time.Millisecond).UnixMilli())
	l.eventually("three batches released", func() bool { return l.FirstSeq() == 4 })
}

func TestAClockThatWasAheadOfAnIdleLane(t *testing.T) {
	l := startClocked(t, func(*Config) {})
	l.wantDate(yearsAhead, yearsAhead)
	l.millis.Store(today.UnixMilli())
	l.eventually("the time set back", func() bool { return l.Open().LastCutAt == today.UnixMilli() })
	l.done("files", 1)
	l.millis.Store(today.Add(clockedRetention).UnixMilli())
	l.eventually("the batch released", func() bool { return l.FirstSeq() == 2 })
}

func TestClocksThatSetNothingBack(t *testing.T) {
	for name, tt := range map[string]struct {
		first, then time.Time
		astray      bool
	}{
		"a day back":             {today.Add(24 * time.Hour), today, false},
		"never set":              {today, time.Unix(60, 0), false},
		"contradicted by others": {yearsAhead, today, true},
	} {
		t.Run(name, func(t *testing.T) {
			l := startClocked(t, func(c *Config) { c.Astray = func() bool { return tt.astray } })
			l.wantDate(tt.first, tt.first)
			l.wantDate(tt.then, tt.first.Add(time.Millisecond))
		})
	}
}

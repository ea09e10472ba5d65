package replicate

import (
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"
)

func TestNoInodesHoldsTheIntake(t *testing.T) {
	t.Parallel()
	var out atomic.Bool
	cfg := testConfig(t, t.TempDir(), newMemStore())
	cfg.MinFree = 1000
	cfg.Free = func() (uint64, error) {
		if out.Load() {
			return 0, ErrNoInodes
		}
		return 1 << 20, nil
	}
	l := start(t, cfg)
	l.bases("a")
	l.mustAppend(seal(t, "a", 0, 1, 10))
	out.Store(true)
	l.awaitHeld("wal.minFree: the disk has no inodes left")
	if got := testutil.ToFloat64(l.metrics.held.WithLabelValues(HeldMinFree)); got != 1 {
		t.Errorf("forebay_intake_held is %v for the disk", got)
	}
	l.cut() // cuts work while intake is held
	out.Store(false)
	l.mustAppend(seal(t, "a", 1, 1, 10))
}

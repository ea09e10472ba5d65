package replicate

import (
	"sync/atomic"
	"testing"
	"time"
)

// A lane that was quiet after its last released batch reaches back to that batch's cut.
func TestAQuietLaneReachesBackToItsLastRelease(t *testing.T) {
	for name, c := range map[string]struct {
		pause, reach  time.Duration
		releaseBefore bool // the next batch is cut
	}{
		"a short pause":            {quietTime - time.Second, quietTime - time.Second, false},
		"a long pause":             {quietTime, time.Millisecond, false},
		"a release within a pause": {quietTime, time.Millisecond, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var ahead atomic.Int64
			cfg, began := testConfig(t, t.TempDir(), newMemStore()), time.Now()
			cfg.Clock = func() time.Time { return began.Add(time.Duration(ahead.Load())) }
			cfg.Retention = time.Hour
			l := start(t, cfg)
			l.bases("a")
			l.addSink("files")
			cut := func(seq uint64) {
				l.mustAppend(seal(t, "a", l.next("a"), 1, 10))
				if err := l.term.Cut(t.Context(), seq, cfg.Clock().UnixMilli()); err != nil {
					t.Fatal(err)
				}
			}
			cut(1)
			l.done("files", 1)
			ahead.Store(int64(c.pause))
			if !c.releaseBefore {
				cut(2)
			}
			if moved, err := l.term.release(1, false); !moved || err != nil {
				t.Fatal(moved, err)
			}
			if c.releaseBefore {
				cut(2)
			}
			if since, whole := l.Reach(); whole || since != began.Add(c.reach).UnixMilli() {
				t.Errorf("it reaches to %d ms after the first cut (whole: %v), want %v", since-began.UnixMilli(), whole, c.reach)
			}
		})
	}
}

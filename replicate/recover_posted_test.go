package replicate

import (
	"math"
	"testing"
)

// The lost nodes may have taken the first posts of a topic. This disk then knows nothing of it.
func TestRecoverGivesOutNoPostedOffsetTwice(t *testing.T) {
	t.Parallel()
	store := newMemStore()
	cfg := testConfig(t, t.TempDir(), store)
	l := start(t, cfg)
	l.bases("a")
	l.stop()
	how := recoverConfig(cfg.Dir, store, cfg.NodeID)
	if _, err := Recover(how); err != nil {
		t.Fatal(err)
	}
	st, err := Rebuild(cfg.Dir, 1, math.MaxUint64, entriesOf(store))
	if err != nil {
		t.Fatal(err)
	}
	if got, want := st.PostedFloor(), how.At.UnixMicro(); got != want {
		t.Errorf("a new posted topic begins at %d, want %d", got, want)
	}
}

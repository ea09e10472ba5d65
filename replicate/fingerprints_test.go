package replicate

import (
	"errors"
	"sync/atomic"
	"testing"

	"forebay/replicate/state"
)

func TestFingerprintsWaitForTheUpgrade(t *testing.T) {
	var version atomic.Uint32
	version.Store(3)
	cfg := testConfig(t, t.TempDir(), newMemStore())
	cfg.Readable = func(entry []byte) error { return state.Version(version.Load()).Allows(entry) }
	l := start(t, cfg)
	if err := l.term.Append(t.Context(), sampleWithFingerprint(), func(error) { t.Error("it was proposed") }); !errors.Is(err, state.ErrTooNew) {
		t.Errorf("in a cluster of 0.3, the block gave %v", err)
	}
	version.Store(4)
	if err := l.term.TakesFingerprints(); err != nil {
		t.Errorf("after the upgrade: %v", err)
	}
}

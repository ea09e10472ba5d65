package repair_test

import (
	"errors"
	"io"
	"log/slog"
	"os"
	"testing"

	"forebay/internal/storage/logfile/logtest"
	"forebay/internal/test/await"
	"forebay/wal"
)

// noWait does not wait for a held lock.
const noWait = -1

// testConfig describes a log with small segments: twelve entries of 300 bytes fill one.
func testConfig(dir string) wal.Config {
	return wal.Config{
		Dir: dir, SegmentSize: 4 << 10, RingBytes: -1, LockWait: noWait,
		Logger: slog.New(slog.DiscardHandler),
	}
}

func mustOpen(t testing.TB, cfg wal.Config) *wal.Log {
	t.Helper()
	l, err := wal.Open(cfg)
	if err != nil {
		t.Fatalf("Open: %v", err)
	}
	t.Cleanup(func() {
		if err := l.Close(); err != nil && !errors.Is(err, wal.ErrClosed) && l.Err() == nil {
			t.Errorf("Close: %v", err)
		}
	})
	return l
}

// sampleLog makes a closed log of 120 entries in ten finished segments and an empty one.
func sampleLog(t *testing.T) wal.Config {
	t.Helper()
	cfg := quickConfig(t)
	l := mustOpen(t, cfg)
	logtest.Fill(t, l, 1, 120, 1, 300)
	logtest.MustClose(t, l)
	return testConfig(cfg.Dir)
}

// wantDamage requires that Open returns a CorruptError and changes nothing.
func wantDamage(t testing.TB, cfg wal.Config) *wal.CorruptError {
	t.Helper()
	return logtest.WantDamage(t, cfg.Dir, func() (io.Closer, error) { return wal.Open(cfg) })
}

// wantRefused is wantDamage for a test that does not look at the damage.
func wantRefused(t testing.TB, cfg wal.Config) {
	t.Helper()
	_ = wantDamage(t, cfg)
}

// awaitRemoval waits until a trim has removed the segment at path.
func awaitRemoval(t *testing.T, path string) {
	t.Helper()
	await.That(t, "the removal of "+path, func() bool { _, err := os.Stat(path); return err != nil })
}

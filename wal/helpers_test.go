package wal

import (
	"errors"
	"io"
	"log/slog"
	"testing"
	"time"

	"forebay/internal/storage/logfile/logtest"
)

// smallSegments makes segments end often.
const smallSegments = 4 << 10

// noWait does not wait for a held lock.
const noWait = -1

func testConfig(dir string) Config {
	return Config{
		Dir: dir, SegmentSize: smallSegments, RingBytes: -1, LockWait: noWait,
		Logger: slog.New(slog.DiscardHandler),
	}
}

func mustOpen(t testing.TB, cfg Config) *Log {
	t.Helper()
	l, err := Open(cfg)
	if err != nil {
		t.Fatalf("Open: %v", err)
	}
	t.Cleanup(func() {
		if err := l.Close(); err != nil && !errors.Is(err, ErrClosed) && l.Err() == nil {
			t.Errorf("Close: %v", err)
		}
	})
	return l
}

// wantRefused is wantDamage for callers that do not need the error.
func wantRefused(t testing.TB, cfg Config) {
	t.Helper()
	if d := wantDamage(t, cfg); d == nil {
		t.Fatal("no damage")
	}
}

// waitTrim returns when every segment that may be trimmed is gone.
func waitTrim(t testing.TB, l *Log) {
	t.Helper()
	if err := l.trim(); err != nil {
		t.Fatalf("trim: %v", err)
	}
}

// testWait bounds the wait for an event that must happen.
const testWait = 10 * time.Second

// panics reports whether fn panics.
func panics(fn func()) (did bool) {
	defer func() { did = recover() != nil }()
	fn()
	return
}

// wantDamage requires that Open returns a CorruptError and changes nothing.
func wantDamage(t testing.TB, cfg Config) *CorruptError {
	t.Helper()
	return logtest.WantDamage(t, cfg.Dir, func() (io.Closer, error) { return Open(cfg) })
}

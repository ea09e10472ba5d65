package wal

import (
	"runtime"
	"testing"

	"forebay/internal/storage/logfile/logtest"
)

// TestOneBufferForAllSegments: writing allocates far less than it writes. This fails if a new
// version of the library has other fields than buffer expects.
func TestOneBufferForAllSegments(t *testing.T) {
	l := mustOpen(t, Config{Dir: t.TempDir(), SegmentSize: 1 << 20})
	const entries, size = 256, 64 << 10
	logtest.Fill(t, l, 1, 32, 1, size) // warm up, so that the buffers are allocated
	more := logtest.Entries(33, 32+entries, 1, size)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for group := more; len(group) > 0; group = group[4:] {
		logtest.MustStore(t, l, group[:4]...)
	}
	runtime.ReadMemStats(&after)
	// The bare library allocates 5 bytes per byte written.
	if perByte := float64(after.TotalAlloc-before.TotalAlloc) / (entries * size); perByte > 0.5 {
		t.Errorf("%.1f bytes are allocated for each that is written", perByte)
	}
	logtest.WantEntries(t, l, 1, 32+entries, 1, size)
	logtest.MustClose(t, l)
}

// TestBuffersLiveOnlyWhileNeeded: a log with few entries has no segment buffer, and a closed log
// keeps no buffer at all. Programs keep closed logs reachable, for example through their metrics.
func TestBuffersLiveOnlyWhileNeeded(t *testing.T) {
	cfg := Config{Dir: t.TempDir(), Files: logtest.QuickFiles{}, KeepStart: func([]byte) int { return 8 }}
	l := mustOpen(t, cfg)
	logtest.Fill(t, l, 1, 20, 1, 300)
	if l.buffer.spare != nil || l.buffer.lent != nil {
		t.Error("a few small entries have allocated the segment buffer")
	}
	logtest.MustClose(t, l)
	l = mustOpen(t, cfg)
	logtest.Fill(t, l, 21, 40, 1, 64<<10)
	if l.buffer.lent == nil || len(l.starts.list) == 0 {
		t.Fatal("a busy log has no buffers")
	}
	logtest.MustClose(t, l)
	if l.buffer.spare != nil || l.buffer.lent != nil || l.buffer.lib != nil ||
		l.batch != nil || l.scratch != nil || l.starts.list != nil || l.ring.entries != nil {
		t.Error("a closed log keeps a buffer")
	}
}

package wal

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"

	"forebay/internal/storage/logfile/logtest"
)

func TestStoredEntriesComeBack(t *testing.T) {
	for _, ring := range []int64{-1, 1 << 20} {
		dir := t.TempDir()
		cfg := testConfig(dir)
		cfg.RingBytes = ring
		l := mustOpen(t, cfg)
		logtest.WantEntries(t, l, 0, 0, 1, 0)
		logtest.Fill(t, l, 1, 100, 1, 500)
		logtest.WantEntries(t, l, 1, 100, 1, 500)
		logtest.MustClose(t, l)
		l = mustOpen(t, cfg)
		logtest.WantEntries(t, l, 1, 100, 1, 500)
		logtest.Fill(t, l, 101, 200, 1, 500)
		logtest.WantEntries(t, l, 1, 200, 1, 500)
		var e raft.Log
		if err := l.GetLog(201, &e); !errors.Is(err, raft.ErrLogNotFound) {
			t.Fatalf("GetLog beyond the end: %v", err)
		}
		if st := l.Stats(); st.Segments < 20 || st.Bytes < 100_000 {
			t.Fatalf("stats: %+v", st)
		}
	}
}

package wal

import (
	"path/filepath"
	"testing"

	"forebay/internal/storage/logfile"
	"forebay/internal/storage/logfile/logtest"
)

// TestNoSegmentBeforeItsPredecessorIsDurable stores groups that fill several segments. Each sync
// of the directory may cover at most one new name. Otherwise a power cut could keep a later
// segment without an earlier one, which looks like damage.
func TestNoSegmentBeforeItsPredecessorIsDurable(t *testing.T) {
	cfg := testConfig(t.TempDir())
	durable, syncs := map[string]bool{}, 0
	cfg.Files = &logtest.HookedFiles{Files: logfile.OS{}, Before: func(op, name string) error {
		if op != "syncdir" || filepath.Base(name) != logfile.SegmentsDir {
			return nil
		}
		syncs++
		var fresh []string
		for _, name := range logtest.SegmentFiles(t, cfg.Dir) {
			if !durable[name] {
				fresh = append(fresh, filepath.Base(name))
			}
			durable[name] = true
		}
		if len(fresh) > 1 {
			t.Errorf("segments %v wait for the same sync", fresh)
		}
		return nil
	}}
	l := mustOpen(t, cfg)
	logtest.MustStore(t, l, logtest.Entries(1, 5, 1, 300)...)
	logtest.MustStore(t, l, logtest.Entries(6, 80, 1, 300)...)
	logtest.MustClose(t, l)
	// A segment that is over its size is ended before anything else is written.
	cfg.SegmentSize = minSegmentSize
	l = mustOpen(t, cfg)
	logtest.MustStore(t, l, logtest.Entries(81, 120, 1, 300)...)
	if n := len(logtest.SegmentFiles(t, cfg.Dir)); n < 6 || syncs < n {
		t.Errorf("%d segments, %d syncs of the directory", n, syncs)
	}
	logtest.WantEntries(t, l, 1, 120, 1, 300)
}

package wal

import (
	"errors"
	"testing"

	"forebay/internal/storage/logfile/logtest"
)

// TestNoHoleAfterAnInstalledSnapshot: raft installs snapshot 80 over a log with an uncommitted end
// up to 120. Raft still believes in that end, and stores entry 121. The log must refuse it, or the
// next start would find a gap after the snapshot.
func TestNoHoleAfterAnInstalledSnapshot(t *testing.T) {
	cfg := sampleLog(t)
	l := mustOpen(t, cfg)
	l.SetApplied(60)
	l.Installed(80, 9)
	if err := l.DeleteRange(1, 120); err != nil {
		t.Fatal(err)
	}
	if err := l.StoreLogs(logtest.Entries(121, 125, 9, 200)); !errors.Is(err, ErrOutOfOrder) {
		t.Errorf("entries behind a hole: %v", err)
	}
	if err := l.Err(); err != nil {
		t.Errorf("the log has failed: %v", err)
	}
	logtest.MustClose(t, l)
	cfg.SnapshotIndex, cfg.SnapshotTerm = 80, 9
	l = mustOpen(t, cfg)
	logtest.Fill(t, l, 81, 125, 9, 200)
	logtest.WantEntries(t, l, 81, 125, 9, 200)
}

// TestTwoSnapshotsInstalledInARow: the second snapshot replaces an empty log.
func TestTwoSnapshotsInstalledInARow(t *testing.T) {
	cfg := sampleLog(t)
	l := mustOpen(t, cfg)
	l.Installed(200, 9)
	if err := l.DeleteRange(1, 120); err != nil {
		t.Fatal(err)
	}
	l.Installed(300, 9)
	logtest.Fill(t, l, 301, 350, 9, 200)
	logtest.WantEntries(t, l, 301, 350, 9, 200)
	logtest.MustClose(t, l)
	cfg.SnapshotIndex, cfg.SnapshotTerm = 300, 9
	logtest.WantEntries(t, mustOpen(t, cfg), 301, 350, 9, 200)
}

package node

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"forebay/internal/datadir"
	"forebay/internal/membership"
)

// TestLimitsAreTheNodes: HARD-CASES 21. One lane may take what the others leave, not a share of
// its own.
func TestLimitsAreTheNodes(t *testing.T) {
	t.Parallel()
	n := newNode(Options{Config: newPlace(t, nil, "clicks").config(), Logger: discard()}, thisMachine())
	local := &localLane{Node: n, dir: &datadir.Dir{}, bootstrap: membership.Bootstrap{Lanes: 3}}
	cfg := local.laneConfig("", nil)
	if want := int64(n.config.WAL.MaxBytes); cfg.MaxBytes != want {
		t.Errorf("a lane's log is held at %d bytes, and wal.maxBytes is %d", cfg.MaxBytes, want)
	}
	if want := int64(n.config.Parked.MaxBytes); cfg.ParkedMaxBytes != want {
		t.Errorf("a lane parks %d bytes, and parked.maxBytes is %d", cfg.ParkedMaxBytes, want)
	}
}

// TestWhatWasPutAsideIsSaidOfAFullDisk: and stays there, since it may be the only copy of what it
// holds.
func TestWhatWasPutAsideIsSaidOfAFullDisk(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	segment := filepath.Join(data, "quarantine", "0-20260304T050607.000Z", "log", "1")
	if err := errors.Join(os.MkdirAll(filepath.Dir(segment), 0o750), os.WriteFile(segment, make([]byte, 1234), 0o600)); err != nil {
		t.Fatal(err)
	}
	for beyond, want := range map[int64]int{-1: 1, 1233: 1, 1234: 0} {
		m, free := thisMachine(), int64(0)
		m.free = func(string) (int64, error) { return free, nil }
		var said logs
		n := newNode(Options{Config: newPlace(t, nil, "clicks").config(), Logger: slog.New(slog.NewTextHandler(&said, nil))}, m)
		free = n.minFree() + beyond
		n.warnQuarantine(data)
		if got := said.lines("level=WARN", "may be deleted", filepath.Join(data, "quarantine"), "bytes=1234"); len(got) != want {
			t.Errorf("with %d bytes free it is said %d times in %s", free, len(got), &said)
		}
		if _, err := os.Stat(segment); err != nil {
			t.Error(err)
		}
	}
}

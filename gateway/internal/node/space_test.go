package node

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"forebay/gateway/internal/cluster/membership"
	"forebay/internal/storage/datadir"
)

// The size limits apply to the whole node. A lane has no fixed share, and may use whatever the
// others leave (HARD-CASES 21).
func TestLimitsAreTheNodes(t *testing.T) {
	t.Parallel()
	n := newNode(Options{Config: newPlace(t, nil, "clicks").config(), Logger: discard()}, thisMachine())
	local := n.makeLanes(&datadir.Dir{}, membership.Bootstrap{Lanes: 3})[0]
	cfg := local.laneConfig("", nil)
	if want := int64(n.config.WAL.MaxBytes); cfg.MaxBytes != want {
		t.Errorf("a lane's log is held at %d bytes, and wal.maxBytes is %d", cfg.MaxBytes, want)
	}
	if want := int64(n.config.Parked.MaxBytes); cfg.ParkedMaxBytes != want {
		t.Errorf("a lane parks %d bytes, and parked.maxBytes is %d", cfg.ParkedMaxBytes, want)
	}
}

// The warning about a full disk mentions the quarantine. The quarantine is not deleted, because it
// may hold the only copy of some records.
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
		free = n.disk.MinFree() + beyond
		n.disk.WarnQuarantine(data)
		if got := said.lines("level=WARN", "you can delete them", filepath.Join(data, "quarantine"), "bytes=1234"); len(got) != want {
			t.Errorf("with %d bytes free it is said %d times in %s", free, len(got), &said)
		}
		if _, err := os.Stat(segment); err != nil {
			t.Error(err)
		}
	}
}

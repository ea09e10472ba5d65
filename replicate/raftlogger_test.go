package replicate

import (
	"log/slog"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

func TestAFollowerThatNeedsASnapshotIsNoError(t *testing.T) {
	for cause, logged := range map[error]bool{raft.ErrLogNotFound: false, syscall.EIO: true} {
		var out strings.Builder
		logger := newRaftLogger(slog.New(slog.NewTextHandler(&out, nil)), false)
		logger.Error("failed to get log", "index", hclog.Fmt("%d", 7), "error", cause)
		if strings.Contains(out.String(), "level=ERROR") != logged {
			t.Errorf("%v: logged %q", cause, out.String())
		}
	}
}

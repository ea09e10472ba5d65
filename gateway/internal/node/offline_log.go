package node

import (
	"log/slog"
	"time"

	"forebay/replicate"
	"forebay/wal"
)

// OpenStoppedLog opens the log in a lane's directory for writing, which recovers it from a crash.
// It waits up to lockWait for a node that is stopping. The caller closes the log.
func OpenStoppedLog(dir string, lockWait time.Duration) (*wal.Log, error) {
	newest, err := replicate.NewestSnapshot(dir)
	if err != nil {
		return nil, err
	}
	return wal.Open(wal.Config{
		Dir: dir, SnapshotIndex: newest.Index, SnapshotTerm: newest.Term, SnapshotTaken: newest.TakenHere,
		LockWait: lockWait, Logger: slog.New(slog.DiscardHandler),
	})
}

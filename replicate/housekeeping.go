package replicate

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// housekeepingInterval is how often housekeep runs when nothing wakes it.
	housekeepingInterval = 500 * time.Millisecond
	// lowRoomSnapshotBytes is the least amount of log between two snapshots while room is low.
	lowRoomSnapshotBytes = 1 << 20
	// snapshotRetry is the wait after a failed snapshot.
	snapshotRetry = 10 * time.Second
)

// housekeep takes snapshots, and deletes entries and snapshots below the floor. It runs on every
// node until the lane is closed.
func (l *Lane) housekeep() {
	tick := time.NewTicker(housekeepingInterval)
	defer tick.Stop()
	var notBefore time.Time
	for {
		select {
		case <-l.ctx.Done():
			return
		case <-l.wake:
		case <-tick.C:
		}
		if time.Now().After(notBefore) && !l.machine.retryCheckpoint() {
			notBefore = time.Now().Add(snapshotRetry)
		}
		if l.snapshotDue() && time.Now().After(notBefore) {
			if err := l.snapshot(); err != nil {
				notBefore = time.Now().Add(snapshotRetry)
				l.cfg.Logger.Error("failed to take a snapshot; retrying", "error", err, "retry_in", snapshotRetry)
			}
		}
		l.machine.moveFloor() // an idle lane applies no entry after a start or a checkpoint's grace
		if err := l.compact(); err != nil {
			l.cfg.Logger.Error("failed to remove old log entries", "error", err)
		}
	}
}

// snapshotDue decides whether a snapshot is to be taken now.
func (l *Lane) snapshotDue() bool {
	bytes, entries := l.machine.bytes.Load(), l.machine.entries.Load()
	if bytes >= l.limits.Load().SnapshotBytes || entries >= l.cfg.SnapshotEntries {
		return true
	}
	// The log can shrink only to a snapshot. While intake is held, no blocks arrive to make one
	// due, so snapshots come earlier when room is low. The factor 4 keeps a log that is always
	// full from writing more snapshot bytes than block bytes.
	return bytes >= min(l.limits.Load().SnapshotBytes/16, max(lowRoomSnapshotBytes, 4*l.snapshots.newestSize())) && l.space.lowOnRoom()
}

func (l *Lane) snapshot() error {
	err := l.raft.Snapshot().Error()
	switch {
	case err == nil:
		l.metrics.snapshots.WithLabelValues("ok").Inc()
		l.machine.snapshotTaken()
		return nil
	case errors.Is(err, raft.ErrNothingNewToSnapshot), errors.Is(err, raft.ErrRaftShutdown):
		return nil
	default:
		l.metrics.snapshots.WithLabelValues("error").Inc()
		return err
	}
}

// compact deletes the entries below the floor's snapshot, and then superfluous snapshots.
func (l *Lane) compact() error {
	keep := l.machine.logFloor.Load()
	first, err := l.store.FirstIndex()
	if err != nil {
		return err
	}
	if first > 0 && first < keep {
		err = l.store.DeleteRange(first, keep-1)
	}
	share := l.limits.Load().MaxBytes / int64(max(l.cfg.Lanes, 1))
	return errors.Join(err, l.snapshots.prune(share, l.checkpointHistory().Indexes))
}

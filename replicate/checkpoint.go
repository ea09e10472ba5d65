package replicate

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"forebay/internal/base/checkpoint"
	"forebay/internal/record"
	"forebay/internal/storage/lanefile"
	"forebay/replicate/state"
)

// This file writes and applies checkpoints. See DESIGN.md, "Deleting records by age".

// checkpointGrace is how long the entries before a new checkpoint are kept in any case. A follower
// that is only a moment behind then receives those entries, and not a snapshot.
const checkpointGrace = 2 * time.Second

// checkpoints is what the machine knows about checkpoints, in addition to the state's history.
type checkpoints struct {
	// outdated is set if a command other than a copy of a parked record follows the newest
	// checkpoint. Copies do not count, because each checkpoint causes further copies.
	outdated atomic.Bool
	// grace names the checkpoint that was applied last.
	grace atomic.Pointer[gracePeriod]
	// unsaved is the newest snapshot of a checkpoint that could not be written, or nil.
	unsaved atomic.Pointer[checkpointSnapshot]
	// configuration is Raft's configuration as of the last applied entry, and configuredAt is its
	// index. Only the goroutine that applies entries uses them.
	configuration raft.Configuration
	configuredAt  uint64
}

type gracePeriod struct {
	index uint64
	until time.Time
}

func isCheckpoint(l *raft.Log) bool { return string(l.Extensions) == checkpoint.Extension }

// observe is called for each entry, before the entry is applied.
func (c *checkpoints) observe(l *raft.Log) {
	switch {
	case l.Type == raft.LogConfiguration:
		c.configuration, c.configuredAt = raft.DecodeConfiguration(l.Data), l.Index
	case isCheckpoint(l):
		c.outdated.Store(false)
		c.grace.Store(&gracePeriod{l.Index, time.Now().Add(checkpointGrace)})
	case l.Type == raft.LogCommand && !c.outdated.Load():
		c.outdated.Store(!isCopy(l.Data))
	}
}

func isCopy(entry []byte) bool {
	decoded, _ := state.Decode(entry) // applying an invalid entry reports the error
	_, is := decoded.(state.Copy)
	return is
}

// holdBack lowers the floor to a checkpoint that is within its grace period.
func (c *checkpoints) holdBack(floor uint64) uint64 {
	if grace := c.grace.Load(); grace != nil && time.Now().Before(grace.until) {
		return min(floor, grace.index)
	}
	return floor
}

// checkpointSnapshot is the state at a checkpoint, with what Raft would add to it.
type checkpointSnapshot struct {
	machineSnapshot
	index, term   uint64
	configuration raft.Configuration
	configuredAt  uint64
}

// snapshotAt stores the state at a checkpoint that was just applied. Raft cannot take this
// snapshot, because further entries would be applied before it did.
func (m *machine) snapshotAt(l *raft.Log) {
	m.mu.RLock()
	payload, broken := machineSnapshot{lanefile.NewPayload(m.st), m.snapshots.installCount()}, m.broken
	m.mu.RUnlock()
	s := &checkpointSnapshot{payload, l.Index, l.Term, m.checkpoints.configuration, m.checkpoints.configuredAt}
	if broken == nil && !m.saveCheckpoint(s) {
		m.checkpoints.unsaved.Store(s)
	}
}

// retryCheckpoint stores a snapshot that snapshotAt could not. It returns false if it fails again.
func (m *machine) retryCheckpoint() bool {
	s := m.checkpoints.unsaved.Load()
	if s != nil && !m.saveCheckpoint(s) {
		return false
	}
	m.checkpoints.unsaved.CompareAndSwap(s, nil)
	return true
}

// saveCheckpoint makes a checkpoint's snapshot durable. It logs a failure, and then returns false.
func (m *machine) saveCheckpoint(s *checkpointSnapshot) bool {
	err := s.save(m.snapshots)
	if err == nil || errors.Is(err, errSuperseded) {
		m.metrics.snapshots.WithLabelValues("ok").Inc()
		return true
	}
	m.metrics.snapshots.WithLabelValues("error").Inc()
	m.snapshots.logger.Error("failed to take a snapshot at a checkpoint; retrying, and released records stay on this disk meanwhile",
		"index", s.index, "error", err, "retry_in", snapshotRetry)
	return false
}

func (s *checkpointSnapshot) save(store *snapshotStore) error {
	if len(s.configuration.Servers) == 0 {
		return errors.New("the lane's members are not known")
	}
	sink, err := store.Create(raft.SnapshotVersionMax, s.index, s.term, s.configuration, s.configuredAt, nil)
	if err != nil {
		return err
	}
	if err := s.Persist(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// checkpointHistory returns the newest checkpoints. Before the first one, its time is that of the
// lane's formation.
func (v views) checkpointHistory() checkpoint.History {
	if value, ok := v.Value(checkpoint.Key); ok {
		return checkpoint.Parse(value)
	}
	form, _ := v.Identity()
	return checkpoint.History{At: form.At}
}

// checkpointDue reports whether the leader should write a checkpoint at now, in Unix milliseconds.
func (t *Term) checkpointDue(now int64) bool {
	recentlyTried := !checkpoint.History{At: t.checkpointTriedAt}.Due(now, checkpoint.MinInterval)
	if recentlyTried || !t.lane.machine.checkpoints.outdated.Load() {
		return false
	}
	var oldest time.Duration
	for _, b := range t.Batches(0, 1) {
		oldest = time.UnixMilli(now).Sub(time.UnixMilli(b.CutAt))
	}
	interval := checkpoint.Interval(t.lane.limits.Load().Retention, oldest, t.ParkedBytes())
	return t.checkpointHistory().Due(now, interval) && t.lane.space.roomForCopies(t.lane.snapshots.newestSize())
}

// checkpointIfDue writes a checkpoint if one is due and every node can apply it.
func (t *Term) checkpointIfDue() {
	now := t.now()
	if !t.checkpointDue(now) {
		return
	}
	t.checkpointTriedAt = now
	set := state.Set{Key: checkpoint.Key, Value: checkpoint.History{At: now}.String()}
	_, err := t.lane.proposeLog(t.ctx, t.ctx, raft.Log{Data: state.Encode(set), Extensions: []byte(checkpoint.Extension)})
	if err == nil {
		// Without this barrier, a follower that installs the snapshot of an idle lane would be left
		// with an empty log, and would not count as caught up.
		err = t.Verify(t.ctx)
	}
	switch {
	case err == nil, errors.Is(err, state.ErrTooNew), errors.Is(err, raft.ErrLeadershipTransferInProgress):
	case errors.Is(err, record.ErrLeadLost):
		t.end(err)
	default:
		t.lane.cfg.Logger.Error("failed to write a checkpoint; released records may stay on disk longer than wal.retention allows",
			"error", err)
	}
}

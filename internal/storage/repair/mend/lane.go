package mend

import (
	"context"
	"errors"
	"fmt"
	"time"

	"forebay/internal/storage/datadir"
	"forebay/internal/storage/lanefile"
)

// This file decides what becomes of a damaged lane: it is repaired, or it needs a new copy.

// Lane reads the lane's newest snapshot, asks peers for the other nodes, and calls Mend. It sets
// those fields of cfg itself. It returns no error if the log is repaired, or if ctx ended the
// repair. With an error, needsCopy says whether a new copy of the lane would help.
func Lane(ctx context.Context, cfg Config, peers func() []string) (needsCopy bool, err error) {
	newest, err := lanefile.NewestSnapshot(cfg.Dir)
	if _, beyond := Classify(err); beyond {
		return true, errors.Join(cfg.Damage, err)
	}
	if err != nil {
		return false, fmt.Errorf("finding the newest snapshot in %s to repair the log: %w", cfg.Dir, err)
	}
	cfg.SnapshotIndex, cfg.SnapshotTerm, cfg.SnapshotTaken = newest.Index, newest.Term, newest.TakenHere
	cfg.Peers = peers()
	_, err = Mend(ctx, cfg)
	var failed *Error
	switch {
	case err == nil || ctx.Err() != nil:
		return false, nil
	case errors.As(err, &failed) && !failed.Rebuild:
		return false, err // a new copy would fail in the same way
	}
	return true, err
}

// RebuildError says that a lane cannot be repaired. The node puts the lane into quarantine, and
// rejoins like a node with an empty disk.
type RebuildError struct {
	Lane  uint32
	Cause error
}

// Error names the lane and the cause.
func (e *RebuildError) Error() string {
	return fmt.Sprintf("lane %d cannot be repaired and must be copied again from the other nodes: %v", e.Lane, e.Cause)
}

// Unwrap returns the cause.
func (e *RebuildError) Unwrap() error { return e.Cause }

// QuarantineLane takes a new incarnation, and puts a lane that could not be repaired into
// quarantine. The node has then forgotten what it acknowledged there. So it votes in no lane until
// the leaders have added it again. Only an operator removes the quarantine, because it may hold
// the only copy.
func QuarantineLane(d *datadir.Dir, lost *RebuildError) error {
	if err := d.DropLane(lost.Lane); err != nil {
		return err
	}
	if errors.Is(lost.Cause, datadir.ErrLaneGone) {
		return nil
	}
	if _, err := Quarantine(d.LanePath(lost.Lane), time.Now()); err != nil {
		return fmt.Errorf("quarantining the damaged lane: %w", err)
	}
	return nil
}

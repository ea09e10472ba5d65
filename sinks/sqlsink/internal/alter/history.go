package alter

import (
	"context"
	"slices"
	"time"

	"forebay/internal/base/retry"
	"forebay/sinks/sqlsink/internal/ledger"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

const (
	// firstAlterDelay and maxAlterDelay bound the pause before a change is attempted again.
	firstAlterDelay = 2 * time.Second
	maxAlterDelay   = time.Minute
	// forgetLocksAfter is the time without a lock timeout after which the count of timeouts
	// restarts.
	forgetLocksAfter = 10 * time.Minute
	// rewriteGrace is how long a rewrite counts as running after it was recorded in the history,
	// because its statement may not have started yet.
	rewriteGrace = 10 * time.Second
	// maxRemembered limits each list of changes, so that the history fits in a TEXT column of
	// MySQL.
	maxRemembered = 100
)

// alterDelay returns the pause after the n-th failure in a row.
func alterDelay(n int) time.Duration {
	return retry.Schedule{Initial: firstAlterDelay, Max: maxAlterDelay}.Delay(n)
}

// history applies the rules for alterations to the stored history of a table.
type history struct{ *ledger.History }

func readHistory(ctx context.Context, tx sqlmodel.Querier, st ledger.Store, table string) (*history, error) {
	note, err := st.Notes().History(ctx, tx, table)
	return &history{note}, err
}

func remember(list []string, ids ...string) []string {
	list = append(list, ids...)
	return list[max(0, len(list)-maxRemembered):]
}

// noteLockTimeout records an attempt that failed to acquire the table's lock. The first such
// attempt causes no pause unless isLong is true, because the lock is probably held by one of the
// sink's own batches.
func (h *history) noteLockTimeout(now time.Time, isLong bool) {
	if now.Sub(h.LockedAt) > forgetLocksAfter {
		h.LockTimeouts = 0
	}
	h.LockTimeouts++
	if isLong {
		h.LockTimeouts = max(h.LockTimeouts, 2)
	}
	h.LockedAt = now
}

func (h *history) clearLockTimeouts() {
	h.LockTimeouts = 0
	h.LockedAt = time.Time{}
}

// pause returns how much longer the lanes must wait before they alter the table. A timestamp from a
// node whose clock is far ahead does not prolong the pause.
func (h *history) pause(now time.Time) time.Duration {
	if h.LockTimeouts < 2 {
		return 0
	}
	return max(0, alterDelay(h.LockTimeouts-1)-now.Sub(h.LockedAt).Abs())
}

// endRewrite records the outcome of the running rewrite.
func (h *history) endRewrite(mayRepeat bool) {
	if !mayRepeat {
		h.Failed = remember(h.Failed, h.Running...)
	}
	h.Running = nil
	h.StartedAt = time.Time{}
}

// isRewriting reports whether the rewrite that Running describes is still in progress.
func (h *history) isRewriting(ctx context.Context, server sqlmodel.LiveAlterer) (bool, error) {
	switch {
	case len(h.Running) == 0:
		return false, nil
	case time.Since(h.StartedAt).Abs() < rewriteGrace:
		return true, nil
	}
	return server.IsRewriting(ctx, h.Table)
}

// hasStartedRewrite reports whether a full rewrite has been started for a change, and has either
// failed or not yet finished.
func (h *history) hasStartedRewrite(id string) bool {
	return slices.Contains(h.Failed, id) || slices.Contains(h.Running, id)
}

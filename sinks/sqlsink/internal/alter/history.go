package alter

import (
	"context"
	"slices"
	"time"

	"forebay/internal/base/retry"
	"forebay/sinks/sqlsink/internal/ledger"
	"forebay/sinks/sqlsink/internal/model"
)

const (
	// firstAlterDelay and maxAlterDelay bound the pause before a change is attempted again.
	firstAlterDelay = 2 * time.Second
	maxAlterDelay   = time.Minute
	// forgetLocksAfter is the time after which a lock timeout counts as the first one again.
	forgetLocksAfter = 10 * time.Minute
	// rewriteGrace covers the moment between the note of a rewrite and the start of its statement.
	rewriteGrace = 10 * time.Second
	// maxRemembered bounds each list of changes, so that the note fits a TEXT column of MySQL.
	maxRemembered = 100
)

// alterDelay returns the pause after the n-th failure in a row.
func alterDelay(n int) time.Duration {
	return retry.Schedule{Initial: firstAlterDelay, Max: maxAlterDelay}.Delay(n)
}

// history applies the rules for alterations to the stored history of a table.
type history struct{ *ledger.History }

func readHistory(ctx context.Context, tx model.Querier, st ledger.Store, table string) (*history, error) {
	note, err := st.Notes().History(ctx, tx, table)
	return &history{note}, err
}

func remember(list []string, ids ...string) []string {
	list = append(list, ids...)
	return list[max(0, len(list)-maxRemembered):]
}

// noteLocked records an attempt that did not get the table's lock. The first such attempt causes no
// pause unless isLong is true, because the likely holder is a batch of the sink itself.
func (h *history) noteLocked(now time.Time, isLong bool) {
	if now.Sub(h.LockedAt) > forgetLocksAfter {
		h.LockTimeouts = 0
	}
	h.LockTimeouts++
	if isLong {
		h.LockTimeouts = max(h.LockTimeouts, 2)
	}
	h.LockedAt = now
}

func (h *history) noteUnlocked() {
	h.LockTimeouts = 0
	h.LockedAt = time.Time{}
}

// pause returns how much longer the lanes must leave the table alone. A time from a node whose clock
// is far ahead does not prolong it.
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

// isRewriting tells whether the rewrite in Running is still under way.
func (h *history) isRewriting(ctx context.Context, server model.LiveAlterer) (bool, error) {
	switch {
	case len(h.Running) == 0:
		return false, nil
	case time.Since(h.StartedAt).Abs() < rewriteGrace:
		return true, nil
	}
	return server.IsRewriting(ctx, h.Table)
}

// hasTried tells whether a full rewrite has been started for a change.
func (h *history) hasTried(id string) bool {
	return slices.Contains(h.Failed, id) || slices.Contains(h.Running, id)
}

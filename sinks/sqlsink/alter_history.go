package sqlsink

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"forebay/internal/base/retry"
)

const (
	// seqHistories is the first seq of the notes, in lane 0, that hold an alterHistory.
	seqHistories = seqOldWarnings + 1<<62 + 1<<61
	// historyPrefix begins such a note. Version 0.5 expects a quote there, and so skips the note.
	historyPrefix = "alterations "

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

// alterHistory is what all lanes and nodes know of the attempts to alter one table. It is written
// only inside [LiveAlterer.LockAlterations]. The lists contain the results of [planning.Change.ID].
type alterHistory struct {
	Table string `json:"table"`
	// Slow lists the changes that have exceeded AlterTimeLimit.
	Slow []string `json:"slow,omitempty"`
	// Running lists the changes of a full rewrite that began at StartedAt, and whose outcome nobody has
	// recorded. Failed lists those of earlier ones.
	Running   []string  `json:"running,omitempty"`
	StartedAt time.Time `json:"startedAt,omitzero"`
	Failed    []string  `json:"failed,omitempty"`
	// LockTimeouts counts the attempts in a row that did not get the table's lock. The last of them
	// ended at LockedAt.
	LockTimeouts int       `json:"lockTimeouts,omitempty"`
	LockedAt     time.Time `json:"lockedAt,omitzero"`

	// saved is the note in the ledger, or "".
	saved string
}

func remember(list []string, ids ...string) []string {
	list = append(list, ids...)
	return list[max(0, len(list)-maxRemembered):]
}

// noteLocked records an attempt that did not get the table's lock. The first such attempt causes no
// pause unless isLong is true, because the likely holder is a batch of the sink itself.
func (h *alterHistory) noteLocked(now time.Time, isLong bool) {
	if now.Sub(h.LockedAt) > forgetLocksAfter {
		h.LockTimeouts = 0
	}
	h.LockTimeouts++
	if isLong {
		h.LockTimeouts = max(h.LockTimeouts, 2)
	}
	h.LockedAt = now
}

func (h *alterHistory) noteUnlocked() { h.LockTimeouts, h.LockedAt = 0, time.Time{} }

// pause returns how much longer the lanes must leave the table alone. A time from a node whose clock
// is far ahead does not prolong it.
func (h *alterHistory) pause(now time.Time) time.Duration {
	if h.LockTimeouts < 2 {
		return 0
	}
	return max(0, alterDelay(h.LockTimeouts-1)-now.Sub(h.LockedAt).Abs())
}

// endRewrite records the outcome of the running rewrite.
func (h *alterHistory) endRewrite(mayRepeat bool) {
	if !mayRepeat {
		h.Failed = remember(h.Failed, h.Running...)
	}
	h.Running, h.StartedAt = nil, time.Time{}
}

// isRewriting tells whether the rewrite in Running is still under way.
func (h *alterHistory) isRewriting(ctx context.Context, server LiveAlterer) (bool, error) {
	switch {
	case len(h.Running) == 0:
		return false, nil
	case time.Since(h.StartedAt).Abs() < rewriteGrace:
		return true, nil
	}
	return server.IsRewriting(ctx, h.Table)
}

// hasTried tells whether a full rewrite has been started for a change.
func (h *alterHistory) hasTried(id string) bool {
	return slices.Contains(h.Failed, id) || slices.Contains(h.Running, id)
}

// note returns "" if there is nothing to remember.
func (h *alterHistory) note() (string, error) {
	if len(h.Slow)+len(h.Running)+len(h.Failed)+h.LockTimeouts == 0 {
		return "", nil
	}
	text, err := json.Marshal(h)
	return historyPrefix + string(text), err
}

func historySeq(table string) uint64 {
	sum := sha256.Sum256([]byte(table))
	return seqHistories + binary.BigEndian.Uint64(sum[:])>>4
}

// readHistories returns the histories whose seq is between first and last.
func (st store) readHistories(ctx context.Context, tx Querier, first, last uint64) (all []*alterHistory, err error) {
	rows, err := tx.Query(ctx, `SELECT sink FROM `+st.own("ledger")+ofLane+` AND seq BETWEEN ? AND ?`,
		st.layout.Target.Table, "", int64(0), int64(first), int64(last))
	for _, row := range rows {
		h := &alterHistory{saved: row[0]}
		if text, ok := strings.CutPrefix(row[0], historyPrefix); ok && json.Unmarshal([]byte(text), h) == nil {
			all = append(all, h)
		}
	}
	return all, err
}

func (st store) readHistory(ctx context.Context, tx Querier, table string) (*alterHistory, error) {
	seq := historySeq(table)
	found, err := st.readHistories(ctx, tx, seq, seq)
	if len(found) == 0 {
		return &alterHistory{Table: table}, err
	}
	return found[0], nil
}

// historyNotes returns the ledger whose rows are the histories. Sinks that share a pattern have
// different tables, so they can share these rows, which a rewind's trial finds without the sink's key.
func (lg *ledger) historyNotes() *ledger {
	notes := lg.notesOf(0)
	notes.key = lg.layout.Target.Table
	return notes
}

func (lg *ledger) saveHistory(ctx context.Context, tx Querier, h *alterHistory) error {
	text, err := h.note()
	if err != nil || text == h.saved {
		return err
	}
	notes, seq := lg.historyNotes(), historySeq(h.Table)
	notes.id.Sink = text
	switch {
	case text == "":
		err = notes.deleteRow(ctx, tx, seq)
	case h.saved == "":
		err = notes.replaceRow(ctx, tx, seq)
	default: // one statement, because MySQL commits each
		err = tx.Exec(ctx, `UPDATE `+lg.own("ledger")+` SET sink = ?`+ofLane+` AND seq = ?`, text, notes.key, "", int64(0), int64(seq))
	}
	if err == nil {
		h.saved = text
	}
	return err
}

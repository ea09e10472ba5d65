package ledger

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"math"
	"strings"
	"time"

	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// historyPrefix begins the text of a history note. Version 0.5 expects a quotation mark at the
// start of a note, so it skips notes with this prefix.
const historyPrefix = "alterations "

// History records the attempts to alter one table, so that all lanes and nodes know of them. It is
// written only inside [sqlmodel.LiveAlterer.LockAlterations]. The lists contain the results of
// [planning.Change.ID].
type History struct {
	Table string `json:"table"`
	// Slow lists the changes that have exceeded AlterTimeLimit.
	Slow []string `json:"slow,omitempty"`
	// Running lists the changes of a full rewrite that began at StartedAt and whose outcome has not
	// been recorded. Failed lists the changes of earlier rewrites that failed or were interrupted.
	Running   []string  `json:"running,omitempty"`
	StartedAt time.Time `json:"startedAt,omitzero"`
	Failed    []string  `json:"failed,omitempty"`
	// LockTimeouts counts the consecutive attempts that failed to acquire the table's lock. The
	// last of them ended at LockedAt.
	LockTimeouts int       `json:"lockTimeouts,omitempty"`
	LockedAt     time.Time `json:"lockedAt,omitzero"`

	// saved is the text of the note as the ledger stores it, or "" if there is no note.
	saved string
}

// text encodes the history as a note. It returns "" if there is nothing to remember.
func (h *History) text() (string, error) {
	if len(h.Slow)+len(h.Running)+len(h.Failed)+h.LockTimeouts == 0 {
		return "", nil
	}
	text, err := json.Marshal(h)
	return historyPrefix + string(text), err
}

// keyOfHistory returns the key of a table's history. Its target is the table setting instead of the
// sink's key, so that the trial of a rewind can find the note without knowing the key. Sinks with
// the same pattern write different tables, so their notes do not collide.
func (n Notes) keyOfHistory(table string) rowKey {
	sum := sha256.Sum256([]byte(table))
	return rowKey{target: n.store.layout.Target.Table, seq: seqHistories + binary.BigEndian.Uint64(sum[:])>>4}
}

// History returns the history of a table. It is empty if there is none, and also after an error.
func (n Notes) History(ctx context.Context, tx sqlmodel.Querier, table string) (*History, error) {
	seq := n.keyOfHistory(table).seq
	found, err := n.historiesBetween(ctx, tx, seq, seq)
	if len(found) == 0 {
		return &History{Table: table}, err
	}
	return found[0], nil
}

// Histories returns the histories of all tables of the sink.
func (n Notes) Histories(ctx context.Context, tx sqlmodel.Querier) ([]*History, error) {
	return n.historiesBetween(ctx, tx, seqHistories, math.MaxInt64)
}

// historiesBetween returns the histories whose seq is between first and last, inclusive. It skips
// notes that it cannot parse.
func (n Notes) historiesBetween(ctx context.Context, tx sqlmodel.Querier, first, last uint64) ([]*History, error) {
	from := rowKey{target: n.store.layout.Target.Table, seq: first}
	query := `SELECT sink FROM ` + n.table() + ofLane + ` AND seq BETWEEN ? AND ?`
	rows, err := tx.Query(ctx, query, append(from.args(), int64(last))...)
	var all []*History
	for _, row := range rows {
		h := &History{saved: row[0]}
		if text, ok := strings.CutPrefix(row[0], historyPrefix); ok && json.Unmarshal([]byte(text), h) == nil {
			all = append(all, h)
		}
	}
	return all, err
}

// SaveHistory writes a history if it has changed, and deletes its note once it is empty.
func (n LaneNotes) SaveHistory(ctx context.Context, tx sqlmodel.Querier, h *History) error {
	text, err := h.text()
	if err != nil || text == h.saved {
		return err
	}
	key := n.keyOfHistory(h.Table)
	switch {
	case text == "":
		err = n.delete(ctx, tx, key)
	case h.saved == "":
		err = n.replace(ctx, tx, key, text)
	default: // MySQL commits each statement, so a crash between DELETE and INSERT would lose the history
		err = tx.Exec(ctx, `UPDATE `+n.table()+` SET sink = ?`+ofRow, append([]any{text}, key.args()...)...)
	}
	if err == nil {
		h.saved = text
	}
	return err
}

// DeleteHistory removes the history that a dropped table may have left.
func (n Notes) DeleteHistory(ctx context.Context, tx sqlmodel.Querier, table string) error {
	return n.delete(ctx, tx, n.keyOfHistory(table))
}

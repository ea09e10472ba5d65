package sqlsink

import (
	"context"
	"errors"
	"maps"
	"slices"

	"forebay/internal/record"
	"forebay/sinks"
)

// logLedger is the ledger of all lanes of one log, as a repair uses it while the sink is closed.
type logLedger struct {
	store      store
	key, logID string
}

// OpenLog returns [sinks.ErrAbsent] if the database stores no owner for the sink's target.
func (st store) OpenLog(ctx context.Context, tx Querier, logID string) (*logLedger, error) {
	key, err := st.findKey(ctx, tx, &sinks.Identity{})
	if err == nil {
		_, err = st.ownerOf(ctx, tx, key, "0")
	}
	if errors.Is(err, errNoRow) || NoTable.Is(err) {
		return nil, sinks.ErrAbsent
	}
	return &logLedger{store: st, key: key, logID: logID}, err
}

// WrittenRows returns how many rows some batches have written.
func (g *logLedger) WrittenRows(ctx context.Context, tx Querier, batches []sinks.BatchRange) (int64, error) {
	query := `SELECT COALESCE(SUM(` + g.rowsColumn() + `), 0) FROM ` + g.store.own("ledger") + ofLane + ` AND seq >= ? AND seq < ?`
	var sum int64
	for _, b := range batches {
		n, err := queryNumber(ctx, tx, query, g.key, g.logID, int64(b.Lane), int64(b.From), int64(b.Until))
		if err != nil {
			return 0, err
		}
		sum += n
	}
	return sum, nil
}

// ClearWrittenRows records that no batch has rows in the table any more.
func (g *logLedger) ClearWrittenRows(ctx context.Context, tx Querier) error {
	return tx.Exec(ctx, `UPDATE `+g.store.own("ledger")+` SET `+g.rowsColumn()+` = 0 WHERE target = ? AND log_id = ?`, g.key, g.logID)
}

func (g *logLedger) rowsColumn() string { return g.store.layout.Dialect.Quote("rows") }

// IsInherited tells whether another log has written into the target, or a sink of totals has found
// rows there.
func (g *logLedger) IsInherited(ctx context.Context, tx Querier) (bool, error) {
	others, err := tx.Query(ctx, `SELECT 1 FROM `+g.store.own("lanes")+` WHERE target = ? AND log_id <> ? AND `+g.store.layout.Traits.Applied+` > 0`, g.key, g.logID)
	if len(others) > 0 || err != nil {
		return true, err
	}
	return g.store.Notes().hasFound(ctx, tx, g.key, foundUnrestorableRows)
}

// LockRewound keeps all lanes from writing until the transaction ends. It fails if a lane has delivered
// a batch of the deletion since the rewind.
func (g *logLedger) LockRewound(ctx context.Context, tx Tx, what sinks.Deletion) error {
	for _, b := range what.Batches {
		lane := &ledger{store: g.store, key: g.key, id: sinks.Identity{LogID: g.logID, Lane: b.Lane}}
		row, err := lane.readLane(ctx, tx, locked)
		if errors.Is(err, errNoRow) {
			continue
		}
		if err != nil {
			return err
		}
		if row.firstMissing() > b.From {
			return errors.New("another command has resumed the sink or undone its rewind")
		}
	}
	return g.retainTables(ctx, tx, what.Tables)
}

// retainTables withdraws the release of the topics whose rows a rewind deletes, in all lanes.
// Otherwise another gateway could take over a table before its rows are redelivered.
func (g *logLedger) retainTables(ctx context.Context, tx Tx, tables map[string][]string) error {
	if g.store.layout.Pattern == nil || g.store.configuredGateway() == "" {
		return nil
	}
	if err := lockOwners(ctx, tx); err != nil {
		return err
	}
	if err := g.store.refuseForeignTables(ctx, tx, tables); err != nil {
		return err
	}
	own := share{key: g.key, gateway: g.store.configuredGateway()}
	for _, logged := range slices.Concat(slices.Collect(maps.Values(tables))...) {
		_, topic := record.SplitTopic(logged)
		if err := g.store.Notes().deleteReleases(ctx, tx, own, topic); err != nil {
			return err
		}
	}
	return nil
}

// AwaitDeletion waits for a transaction that has called [logLedger.LockRewound]. It does nothing in a file.
func (st store) AwaitDeletion(ctx context.Context, tx Querier) error {
	if !st.layout.Traits.Server {
		return nil
	}
	_, err := tx.Query(ctx, `SELECT 1 FROM `+st.own("lanes")+` WHERE target = ? AND lane = 0 FOR UPDATE`, st.layout.Target.Table)
	return err
}

// queryNumber runs a query for one number.
func queryNumber(ctx context.Context, tx Querier, query string, args ...any) (int64, error) {
	rows, err := tx.Query(ctx, query, args...)
	if err != nil {
		return 0, err
	}
	var n uint64
	err = numbers(rows[0], &n)
	return int64(n), err
}

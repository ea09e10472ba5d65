package ledger

import (
	"context"
	"errors"
	"maps"
	"slices"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Log is the ledger of all lanes of one log, as a repair uses it while the sink is closed.
type Log struct {
	store      Store
	key, logID string
}

// OpenLog returns the ledger of the log with the given ID. The error is [sinks.ErrAbsent] if the
// database stores no owner for the sink's target.
func (st Store) OpenLog(ctx context.Context, tx sqlmodel.Querier, logID string) (*Log, error) {
	key, err := st.findKey(ctx, tx, &sinks.Identity{})
	if err == nil {
		_, err = st.ownerOf(ctx, tx, key, "0")
	}
	if errors.Is(err, errNoRow) || sqlmodel.NoTable.Is(err) {
		return nil, sinks.ErrAbsent
	}
	return &Log{store: st, key: key, logID: logID}, err
}

// WrittenRows returns the total number of rows that the given batches have written.
func (g *Log) WrittenRows(ctx context.Context, tx sqlmodel.Querier, batches []sinks.BatchRange) (int64, error) {
	query := `SELECT COALESCE(SUM(` + g.rowsColumn() + `), 0) FROM ` + g.store.own("ledger") + ofLane + ` AND seq >= ? AND seq < ?`
	var sum int64
	for _, b := range batches {
		n, err := QueryNumber(ctx, tx, query, g.key, g.logID, int64(b.Lane), int64(b.From), int64(b.Until))
		if err != nil {
			return 0, err
		}
		sum += n
	}
	return sum, nil
}

// ClearWrittenRows records that no batch has rows in the table any more.
func (g *Log) ClearWrittenRows(ctx context.Context, tx sqlmodel.Querier) error {
	return tx.Exec(ctx, `UPDATE `+g.store.own("ledger")+` SET `+g.rowsColumn()+` = 0 WHERE target = ? AND log_id = ?`, g.key, g.logID)
}

func (g *Log) rowsColumn() string { return g.store.layout.Dialect.Quote("rows") }

// IsInherited reports whether the target may contain rows that this log cannot restore. That is the
// case if another log has written to the target, or if the ledger has a note of
// foundUnrestorableRows.
func (g *Log) IsInherited(ctx context.Context, tx sqlmodel.Querier) (bool, error) {
	others, err := tx.Query(ctx, `SELECT 1 FROM `+g.store.own("lanes")+` WHERE target = ? AND log_id <> ? AND `+g.store.layout.Traits.Applied+` > 0`, g.key, g.logID)
	if len(others) > 0 || err != nil {
		return true, err
	}
	return g.store.Notes().hasFound(ctx, tx, g.key, foundUnrestorableRows)
}

// LockRewound prevents the lanes from writing until the transaction ends. It fails if, since the
// rewind, a lane has delivered one of the batches whose rows are to be deleted.
func (g *Log) LockRewound(ctx context.Context, tx sqlmodel.Tx, what sinks.Deletion) error {
	for _, b := range what.Batches {
		lane := &Lane{layout: g.store.layout, store: g.store, key: g.key, id: sinks.Identity{LogID: g.logID, Lane: b.Lane}}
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
func (g *Log) retainTables(ctx context.Context, tx sqlmodel.Tx, tables map[string][]string) error {
	if g.store.layout.Pattern == nil || g.store.configuredGateway() == "" {
		return nil
	}
	if err := lockOwners(ctx, tx); err != nil {
		return err
	}
	if err := g.store.RefuseForeignTables(ctx, tx, tables); err != nil {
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

// AwaitDeletion waits until any transaction that has called [Log.LockRewound] has ended. It does
// nothing if the database is a file.
func (st Store) AwaitDeletion(ctx context.Context, tx sqlmodel.Querier) error {
	if !st.layout.Traits.Server {
		return nil
	}
	_, err := tx.Query(ctx, `SELECT 1 FROM `+st.own("lanes")+` WHERE target = ? AND lane = 0 FOR UPDATE`, st.layout.Target.Table)
	return err
}

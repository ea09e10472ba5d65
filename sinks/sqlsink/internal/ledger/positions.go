package ledger

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// positionsRetry is how long the sink stops writing positions after the database has rejected them.
// Retrying with every batch would fill the server's own log with errors.
const positionsRetry = time.Minute

// positionsTable writes the lane's row of forebay_positions, for one opening. Delivery does not
// depend on that table, because a database user whose privileges were granted for version 0.3 may
// be unable to use it.
type positionsTable struct {
	lane *Lane
	// createErr is the reason why Open could not create the table, or nil.
	createErr error

	mu sync.Mutex
	// failedAt is the time of the last write if that write failed, and zero otherwise.
	failedAt time.Time
}

// define creates the table on a server, if the database user is allowed to. It returns only
// transient errors.
func (p *positionsTable) define(ctx context.Context, tx sqlmodel.Definer) error {
	if p.lane.layout.Traits.CreatePositions == "" {
		return nil
	}
	stored, err := tx.Describe(ctx, PositionsTableName)
	if err == nil && stored == nil {
		err = tx.Define(ctx, p.lane.layout.Traits.CreatePositions)
		p.createErr = err
	}
	if sqlmodel.IsTransient(ctx, err) {
		return err
	}
	return nil
}

// write stores the text of the positions that belong to the mark next. The transaction must have
// locked the lane's row. If the database rejects the statement, write logs a warning and the
// transaction continues.
func (p *positionsTable) write(ctx context.Context, tx sqlmodel.Querier, next uint64, text string) error {
	return p.flushAndWrite(ctx, &statementQueue{tx: tx}, next, text)
}

// flushAndWrite is like write, but first sends the pending statements of a queue, in the same round
// trip.
func (p *positionsTable) flushAndWrite(ctx context.Context, queue *statementQueue, next uint64, text string) error {
	if p.lane.layout.Traits.CreatePositions == "" || p.pausing() {
		_, err := queue.flush(ctx)
		return err
	}
	queue.add(`SAVEPOINT forebay_positions`)
	queue.add(`INSERT INTO `+p.lane.store.own("positions")+` (next, target, log_id, lane, positions) VALUES (?, ?, ?, ?, ?) `+p.lane.layout.Traits.ReplacePositions,
		append(p.lane.withLane(next), text)...)
	refused, err := queue.flush(ctx)
	if sqlmodel.IsTransient(ctx, err) || (err != nil && !refused) {
		return err
	}
	// The savepoint is gone if the error has ended the whole transaction.
	if refused && queue.tx.Exec(ctx, `ROLLBACK TO SAVEPOINT forebay_positions`) != nil {
		return err
	}
	if text != "" {
		p.noteOutcome(err)
	}
	return nil
}

func (p *positionsTable) pausing() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.failedAt) < positionsRetry
}

// noteOutcome records the outcome of a write, and logs when writes begin to fail or succeed again.
func (p *positionsTable) noteOutcome(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch worked := p.failedAt.IsZero(); {
	case err != nil && worked:
		const message = "failed to store the sink's positions; delivery continues, but records would be duplicated if the log were lost: " + sqlmodel.SetupAdvice
		p.lane.layout.Logger.Warn(message,
			"table", p.lane.layout.Target.Table, "statement", oneLine(p.lane.layout.Traits.CreatePositions), "reason", errors.Join(p.createErr, err))
	case err == nil && !worked:
		p.lane.layout.Logger.Info("resumed storing the sink's positions", "table", p.lane.layout.Target.Table)
	}
	p.failedAt = time.Time{}
	if err != nil {
		p.failedAt = time.Now()
	}
}

func oneLine(statement string) string { return strings.Join(strings.Fields(statement), " ") }

// PositionsTableName is the only internal table without which a sink can deliver.
const PositionsTableName = "forebay_positions"

// WithPositions appends forebay_positions to a dialect's list of the sink's internal tables.
func (st Store) WithPositions(required []sqlmodel.OwnTable) []sqlmodel.OwnTable {
	return append(required, sqlmodel.OwnTable{Name: PositionsTableName, SQL: st.layout.Traits.CreatePositions})
}

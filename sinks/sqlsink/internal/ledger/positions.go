package ledger

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"forebay/sinks/sqlsink/internal/model"
)

// positionsRetry is the pause after the database has refused positions. A try in each batch would
// fill the server's own log with errors.
const positionsRetry = time.Minute

// positionsTable writes the lane's row of forebay_positions, for one opening. Deliveries do not
// depend on that table: a user whose rights were granted for version 0.3 may be unable to use it.
type positionsTable struct {
	lane *Lane
	// unmade says why Open could not make the table, or is nil.
	unmade error

	mu sync.Mutex
	// refused is the time of the last write if that failed, and zero otherwise.
	refused time.Time
}

// define makes the table on a server, if the user may.
func (p *positionsTable) define(ctx context.Context, tx model.Definer) error {
	if p.lane.layout.Traits.CreatePositions == "" {
		return nil
	}
	stored, err := tx.Describe(ctx, PositionsTableName)
	if err == nil && stored == nil {
		err = tx.Define(ctx, p.lane.layout.Traits.CreatePositions)
		p.unmade = err
	}
	if model.IsTransient(ctx, err) {
		return err
	}
	return nil
}

// write stores the text for the mark next. The transaction has locked the lane's row. If the
// database refuses the write, write warns and the transaction goes on.
func (p *positionsTable) write(ctx context.Context, tx model.Querier, next uint64, text string) error {
	return p.flushAndWrite(ctx, &statementQueue{tx: tx}, next, text)
}

// flushAndWrite is write after the pending statements of a queue, in the same round trip.
func (p *positionsTable) flushAndWrite(ctx context.Context, queue *statementQueue, next uint64, text string) error {
	if p.lane.layout.Traits.CreatePositions == "" || p.pausing() {
		_, err := queue.flush(ctx)
		return err
	}
	queue.add(`SAVEPOINT forebay_positions`)
	queue.add(`INSERT INTO `+p.lane.store.own("positions")+` (next, target, log_id, lane, positions) VALUES (?, ?, ?, ?, ?) `+p.lane.layout.Traits.ReplacePositions,
		append(p.lane.withLane(next), text)...)
	refused, err := queue.flush(ctx)
	if model.IsTransient(ctx, err) || (err != nil && !refused) {
		return err
	}
	// The savepoint is gone if the error has ended the whole transaction.
	if refused && queue.tx.Exec(ctx, `ROLLBACK TO SAVEPOINT forebay_positions`) != nil {
		return err
	}
	if text != "" {
		p.note(err)
	}
	return nil
}

func (p *positionsTable) pausing() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.refused) < positionsRetry
}

// note keeps the outcome of a write, and logs a change.
func (p *positionsTable) note(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch worked := p.refused.IsZero(); {
	case err != nil && worked:
		p.lane.layout.Logger.Warn("failed to store the sink's positions; delivery continues, but records would be duplicated if the log were lost: "+model.SetupAdvice,
			"table", p.lane.layout.Target.Table, "statement", oneLine(p.lane.layout.Traits.CreatePositions), "reason", errors.Join(p.unmade, err))
	case err == nil && !worked:
		p.lane.layout.Logger.Info("resumed storing the sink's positions", "table", p.lane.layout.Target.Table)
	}
	p.refused = time.Time{}
	if err != nil {
		p.refused = time.Now()
	}
}

func oneLine(statement string) string { return strings.Join(strings.Fields(statement), " ") }

// PositionsTableName is the only internal table without which a sink can deliver.
const PositionsTableName = "forebay_positions"

// WithPositions completes a dialect's list of the sink's internal tables.
func (st Store) WithPositions(required []model.OwnTable) []model.OwnTable {
	return append(required, model.OwnTable{Name: PositionsTableName, SQL: st.layout.Traits.CreatePositions})
}

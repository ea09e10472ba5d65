package ledger

import (
	"context"
	"errors"
	"time"

	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Lane reads and writes the sink's own tables for one opening of a lane. Only its [Claim] modifies
// it, so it is safe for concurrent use once the claim has finished.
type Lane struct {
	layout *sqlmodel.Layout
	store  Store
	id     sinks.Identity
	// key is the sink's value in the column target.
	key       string
	positions *positionsTable
}

// Identity returns the identity of the opening, which the caller must not change.
func (lg *Lane) Identity() *sinks.Identity { return &lg.id }

// Key returns the text that distinguishes the sink from all others in the database.
func (lg *Lane) Key() string { return lg.key }

// ofLane selects the rows of one lane. Its arguments are those of withLane.
const ofLane = ` WHERE target = ? AND log_id = ? AND lane = ?`

// withLane returns the arguments of a statement that ends with ofLane: the given numbers, followed
// by the lane's key.
func (lg *Lane) withLane(numbers ...uint64) []any {
	var args []any
	for _, n := range numbers {
		args = append(args, int64(n))
	}
	return append(args, lg.key, lg.id.LogID, int64(lg.id.Lane))
}

// laneRow is one row of forebay_lanes. applied is the newest applied batch.
type laneRow struct {
	term, next, pruned, applied uint64
	isNew                       bool
}

// firstMissing returns the first batch that the database lacks. Batches are applied in order, so
// the database contains all earlier ones.
func (r *laneRow) firstMissing() uint64 { return max(r.next, r.applied+1) }

// These constants say how the lane's row is read. A locking read waits for any commit of the lane
// that is in progress.
const (
	locked   = true
	unlocked = false
)

func (lg *Lane) readLane(ctx context.Context, tx sqlmodel.Querier, lock bool) (row laneRow, err error) {
	query := `SELECT term, next, pruned_below, ` + lg.layout.Traits.Applied + ` FROM ` + lg.store.own("lanes") + ofLane
	if lock && lg.layout.Traits.Server {
		query += ` FOR UPDATE`
	}
	rows, err := tx.Query(ctx, query, lg.withLane()...)
	if err != nil {
		return row, err
	}
	if len(rows) == 0 {
		return row, errNoRow
	}
	err = numbers(rows[0], &row.term, &row.next, &row.pruned, &row.applied)
	return row, err
}

// writeLane stores the lane's row, which the transaction must have locked. It writes even if
// nothing has changed, so that the commit makes all earlier commits durable. A server may skip an
// update that changes nothing, so on a server writeLane also increments a counter.
func (lg *Lane) writeLane(ctx context.Context, tx sqlmodel.Querier, row laneRow) error {
	set := ` SET term = ?, next = ?, pruned_below = ?, had = ?`
	if lg.layout.Traits.Server {
		set += `, writes = writes + 1`
	}
	return tx.Exec(ctx, `UPDATE `+lg.store.own("lanes")+set+ofLane, lg.withLane(row.term, row.next, row.pruned, row.applied)...)
}

// checkLane reads the lane's row. It checks that no higher term holds the lane, and that the
// database still contains every batch that the sink has seen in it.
func (lg *Lane) checkLane(ctx context.Context, tx sqlmodel.Querier, known Progress, lock bool) (laneRow, error) {
	lane, err := lg.readLane(ctx, tx, lock)
	switch {
	case errors.Is(err, errNoRow) || sqlmodel.NoTable.Is(err):
		err = sinks.Reopen(errors.New("the lane's row is missing from forebay_lanes: the table was reassigned to another owner or restored from a backup " +
			"while the sink was open; the sink will reopen the database and check it again"))
	case err != nil:
		return lane, err
	case lane.term > lg.id.Term:
		err = fenced(lane.term, lg.id.Term)
	case lane.term < lg.id.Term || lane.firstMissing() < known.FirstNew:
		err = sinks.Reopen(errors.New("the database was restored from a backup while the sink was open; the sink will reopen the database and check it again"))
	}
	return lane, err
}

func fenced(held, term uint64) error {
	return sinks.Permanent(&sinks.FencedError{Held: held, Term: term})
}

// insertRow adds a row to forebay_ledger, with the lane's gateway and term. text is stored in the
// column named sink.
func (lg *Lane) insertRow(ctx context.Context, tx sqlmodel.Querier, key rowKey, text string, rows int64) error {
	columns := `target, log_id, lane, seq, gateway, sink, term, at, ` + lg.layout.Dialect.Quote("rows")
	return tx.Exec(ctx, `INSERT INTO `+lg.store.own("ledger")+` (`+columns+`) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)`,
		append(key.args(), lg.id.Gateway, text, int64(lg.id.Term), time.Now().UnixMilli(), rows)...)
}

package ledger

import (
	"context"
	"errors"
	"fmt"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Progress is what the sink has learned about its lane since it was opened.
type Progress struct {
	// Next is the sink's cursor: all batches below it have been delivered. Oldest is the lowest
	// batch that may be redelivered, so the ledger may be pruned below it.
	Next, Oldest uint64
	// FirstNew is the first batch that this opening has not seen in the database. A database that
	// lacks an earlier one was restored from a backup.
	FirstNew uint64
	// Committed is the newest batch that this opening has committed, and Failed is the newest batch
	// for which one of its attempts has failed. Each is 0 if there is no such batch.
	Committed, Failed uint64
}

// isCertainlyNew reports whether it is certain that no commit of the batch is in progress. That is
// the case if this opening knows the outcome of the lane's last commit, and that commit was for an
// earlier batch.
func (p Progress) isCertainlyNew(seq uint64) bool {
	return p.Committed > 0 && p.Committed >= p.Failed && seq > p.Committed
}

// Check fails if a higher term holds the lane, or if the database lacks a batch that the opening has
// seen in it. It locks nothing.
func (lg *Lane) Check(ctx context.Context, tx sqlmodel.Querier, known Progress) error {
	_, err := lg.checkLane(ctx, tx, known, unlocked)
	return err
}

// BatchStatus is what the lane's row says about one batch.
type BatchStatus struct {
	// InTransaction is false if Look has ended the transaction, so that earlier batches can lock
	// the lane's row.
	InTransaction bool

	seq uint64
	row laneRow
}

// IsApplied reports whether the database contains the batch. Batches are applied in order, so it is
// enough to compare with the newest applied batch.
func (s *BatchStatus) IsApplied() bool { return s.seq <= s.row.applied }

// Look reads and checks the lane's row to find out whether a batch is already applied. It must be
// called in a transaction. If the batch is applied, the row remains locked afterwards.
func (lg *Lane) Look(ctx context.Context, tx sqlmodel.Tx, known Progress, seq uint64) (status BatchStatus, err error) {
	status = BatchStatus{InTransaction: true, seq: seq}
	if err := checkFile(tx); err != nil {
		return status, err
	}
	server, isServer := tx.(sqlmodel.ServerTx)
	if isServer && known.isCertainlyNew(seq) {
		// There is no commit to wait for, so the row need not be locked. It must still be checked,
		// so that a deposed leader takes no locks, and so that the sink neither refuses records nor
		// creates tables in a database that was restored from a backup.
		status.row, err = lg.checkLane(ctx, tx, known, unlocked)
		if err != nil || (!status.IsApplied() && seq >= status.row.pruned) {
			return status, err
		}
	}
	status.row, err = lg.checkLane(ctx, tx, known, locked)
	switch {
	case err != nil:
		return status, err
	case seq < status.row.pruned:
		return status, lg.PrunedError(seq, status.row.pruned)
	case isServer && !status.IsApplied():
		status.InTransaction = false
		return status, server.Rollback(ctx)
	}
	return status, nil
}

// Confirm commits the transaction in which Look has found a batch applied. That makes the batch
// durable, even if the process that committed it died before the sync.
func (lg *Lane) Confirm(ctx context.Context, tx sqlmodel.Tx, known Progress, status BatchStatus) error {
	if err := lg.advance(ctx, tx, status.row, status.seq, known); err != nil {
		return err
	}
	return CommitFlushed(ctx, tx)
}

// Entry describes a batch whose rows the transaction has written.
type Entry struct {
	Seq  uint64
	Rows int64
	// Positions is the text to store in forebay_positions, or "" if there is none.
	Positions string
}

// Enter locks the lane's row, checks it again, and adds a batch to the ledger. The caller commits.
func (lg *Lane) Enter(ctx context.Context, tx sqlmodel.Tx, known Progress, batch Entry) error {
	if err := checkFile(tx); err != nil {
		return err
	}
	lane, err := lg.checkLane(ctx, tx, known, locked)
	if err != nil {
		return err
	}
	if batch.Seq <= lane.applied {
		return errors.New("another attempt has concurrently committed this batch or a later one")
	}
	queue := &statementQueue{tx: tx}
	if lg.layout.HasFields && lg.layout.Pattern == nil && batch.Rows > 0 {
		if err := lg.Notes().deleteAwaited(ctx, queue); err != nil {
			return err
		}
	}
	if err := lg.insertBatch(ctx, queue, batch.Seq, batch.Rows); err != nil {
		return err
	}
	if err := lg.advance(ctx, queue, lane, batch.Seq, known); err != nil {
		return err
	}
	if batch.Positions == "" {
		_, err := queue.flush(ctx)
		return err
	}
	return lg.positions.flushAndWrite(ctx, queue, batch.Seq+1, batch.Positions)
}

// checkFile fails if the database is a file that was moved or replaced. The lane's row cannot show
// that, because the transaction still reads the old file.
func checkFile(tx sqlmodel.Tx) error {
	if file, ok := tx.(sqlmodel.FileTx); ok {
		return file.CheckFile()
	}
	return nil
}

func (lg *Lane) insertBatch(ctx context.Context, tx sqlmodel.Querier, seq uint64, rows int64) error {
	key := rowKey{target: lg.key, logID: lg.id.LogID, lane: lg.id.Lane, seq: seq}
	return lg.insertRow(ctx, tx, key, lg.id.Sink, rows)
}

// advance records a batch as applied in the lane's row, and prunes the ledger. The lane's row alone
// establishes the progress, so the sink does not mistake the database for a restored backup if
// somebody deletes more rows from the ledger.
func (lg *Lane) advance(ctx context.Context, tx sqlmodel.Querier, lane laneRow, seq uint64, known Progress) error {
	before := lane.pruned
	lane.applied = max(lane.applied, seq)
	lane.next = max(lane.next, known.Next)
	lane.pruned = max(lane.pruned, known.Oldest)
	if err := lg.writeLane(ctx, tx, lane); err != nil || lane.pruned == before {
		return err
	}
	return tx.Exec(ctx, `DELETE FROM `+lg.store.own("ledger")+ofLane+` AND seq < ?`, append(lg.withLane(), int64(lane.pruned))...)
}

// PrunedError returns the error for a batch that is older than the bound below which the ledger has
// been pruned.
func (lg *Lane) PrunedError(seq, below uint64) error {
	id := record.BatchID{Lane: lg.id.Lane, Seq: seq}
	return sinks.Permanent(fmt.Errorf("batch %v was redelivered, but the ledger has been pruned below %v because no earlier batch was expected again, "+
		"so the batch was not applied. Either %s; or stop the node and record in the log that the sink has received the batch "+
		"(`forebay wal repair --sink-has %s=%v`)",
		record.ShortBatch(id), record.ShortBatch(record.BatchID{Lane: id.Lane, Seq: below}), lg.store.elsewhere(), lg.id.Sink, record.ShortBatch(id)))
}

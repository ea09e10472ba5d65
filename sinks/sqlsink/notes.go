package sqlsink

import (
	"context"

	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/model"
)

// A note is a row of the ledger without a log. That of an awaited table has the seq 0.
const (
	// seqFound, in lane 0, says that the table was there before the sink. Only versions 0.5 and 0.6
	// read that.
	seqFound = 1
	// In this lane, seqFound says that a sink of totals has found rows in it.
	laneFilled = 1
	// In this lane, seqFound says the same of an upsert. Only an audit reads that.
	laneTakenOver = 2
	// From seqOldWarnings on, a note is a warning that version 0.5 or 0.6 saved for its lane.
	seqOldWarnings = 2
)

// notesOf returns the ledger whose rows are the notes of a lane.
func (lg *ledger) notesOf(lane uint32) *ledger {
	notes := *lg
	notes.id.LogID, notes.id.Lane = "", lane
	return &notes
}

func (lg *ledger) deleteRow(ctx context.Context, tx Querier, seq uint64) error {
	return tx.Exec(ctx, `DELETE FROM `+lg.own("ledger")+ofLane+` AND seq = ?`, append(lg.withLane(), int64(seq))...)
}

// replaceRow needs a lock that keeps other writers of the row out.
func (lg *ledger) replaceRow(ctx context.Context, tx Querier, seq uint64) error {
	if err := lg.deleteRow(ctx, tx, seq); err != nil {
		return err
	}
	return lg.enter(ctx, tx, seq, 0)
}

// looksMade tells whether a table has the columns that the sink gives to each of its own.
func looksMade(stored *Stored) bool {
	return model.FindStored(stored, sinks.TopicColumn) != nil && model.FindStored(stored, sinks.PartitionColumn) != nil && model.FindStored(stored, sinks.OffsetColumn) != nil
}

// noteFilled remembers that a table with a key has rows which no batch of this log explains. A count
// of its rows would not show that.
func (c *claim) noteFilled(ctx context.Context, tx Querier) error {
	rows, err := tx.Query(ctx, `SELECT 1 FROM `+c.layout.Dialect.Qualify(c.layout.Target.Table)+` LIMIT 1`)
	if len(rows) == 0 {
		return err
	}
	if c.layout.Target.Mode == Upsert {
		return c.notesOf(laneTakenOver).replaceRow(ctx, tx, seqFound)
	}
	return c.notesOf(laneFilled).replaceRow(ctx, tx, seqFound)
}

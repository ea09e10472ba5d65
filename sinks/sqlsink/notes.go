package sqlsink

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
)

// A note is a row of the ledger without a log. That of an awaited table has the seq 0.
const (
	// seqFound, in lane 0, says that the table was there before the sink.
	seqFound = 1
	// In this lane, seqFound says that a sink of totals has found rows in it.
	laneFilled = 1
	// In this lane, seqFound says the same of an upsert. Only an audit reads that.
	laneTakenOver = 2
	// From seqUnstored on, a note names a field that its lane has not stored.
	seqUnstored = 2
	// From seqFindings on, a note is a finding of its lane.
	seqFindings = seqUnstored + 1<<62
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

// noteUnstored writes a note for each field. The transaction has locked the lane's row.
func (lg *ledger) noteUnstored(ctx context.Context, tx Querier, fields []unstoredField) error {
	for _, f := range fields {
		note := lg.notesOf(lg.id.Lane)
		note.id.Sink = f.text()
		if err := note.replaceRow(ctx, tx, f.seq()); err != nil {
			return err
		}
	}
	return nil
}

func (f unstoredField) text() string {
	return fmt.Sprintf("%+q %+q %d %t", f.table, f.field, f.rivals, f.unaddable)
}

func (f unstoredField) seq() uint64 {
	sum := sha256.Sum256([]byte(f.text()))
	return seqUnstored + binary.BigEndian.Uint64(sum[:])>>2
}

// storedNotes is what the notes say to one lane.
type storedNotes struct {
	found    bool
	unstored []unstoredField
	findings []finding
}

// readNotes deletes the notes that the settings have mended, and returns the others. The
// transaction has locked the lane's row.
func (lg *ledger) readNotes(ctx context.Context, tx Querier) (*storedNotes, error) {
	notes, own := new(storedNotes), lg.notesOf(lg.id.Lane)
	if !lg.fields && len(lg.target.Preserve) == 0 {
		return notes, nil
	}
	query := `SELECT sink FROM ` + lg.own("ledger") + ofLane
	found, err := tx.Query(ctx, query+` AND seq = ?`, append(lg.notesOf(0).withLane(), int64(seqFound))...)
	if err != nil {
		return nil, err
	}
	notes.found = len(found) > 0
	rows, err := tx.Query(ctx, query+` AND seq >= ?`, append(own.withLane(), int64(seqUnstored))...)
	for _, row := range rows {
		if saved, ok := parseFinding(row[0]); ok {
			notes.findings = append(notes.findings, saved)
			continue
		}
		var f unstoredField
		if _, unreadable := fmt.Sscanf(row[0], "%q %q %d %t", &f.table, &f.field, &f.rivals, &f.unaddable); unreadable != nil {
			continue // a later version may have other notes
		}
		if lg.wantsAllFields() {
			notes.unstored = append(notes.unstored, f)
		} else if err := own.deleteRow(ctx, tx, f.seq()); err != nil {
			return nil, err
		}
	}
	return notes, err
}

// restoreNotices warns of those noted fields that still have no column.
func (s *Sink) restoreNotices(ctx context.Context, conn Conn, noted []unstoredField) error {
	s.unstored.remove(func(unstoredField) bool { return true })
	if len(noted) == 0 {
		return nil
	}
	s.unstored.add(noted)
	err := conn.Step(ctx, "", func(ctx context.Context, tx Tx) error { return s.RefreshNotices(ctx, tx) })
	s.logUnstored()
	return err
}

// noteFilled remembers that a table with a key has rows which no batch of this log explains. A count
// of its rows would not show that.
func (c *claim) noteFilled(ctx context.Context, tx Querier) error {
	rows, err := tx.Query(ctx, `SELECT 1 FROM `+c.dialect.Qualify(c.target.Table)+` LIMIT 1`)
	if len(rows) == 0 {
		return err
	}
	if c.target.Mode == Upsert {
		return c.notesOf(laneTakenOver).replaceRow(ctx, tx, seqFound)
	}
	return c.notesOf(laneFilled).replaceRow(ctx, tx, seqFound)
}

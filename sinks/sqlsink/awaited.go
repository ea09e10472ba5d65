package sqlsink

import "context"

// Under fields, the first record makes the table. Until a row is committed, the ledger has a note
// that the table is awaited. That tells it from one that was dropped. The note belongs to no log.
const ofNote = ` WHERE target = ? AND log_id = '' AND lane = 0 AND seq = 0`

func (st store) awaited(ctx context.Context, tx Querier) (bool, error) {
	rows, err := tx.Query(ctx, `SELECT 1 FROM `+st.own("ledger")+ofNote, st.layout.Target.Table)
	return len(rows) > 0, err
}

func (lg *ledger) noteAwaited(ctx context.Context, tx Querier) error {
	return lg.notesOf(0).enter(ctx, tx, 0, 0)
}

func (st store) endAwaited(ctx context.Context, tx Querier) error {
	return tx.Exec(ctx, `DELETE FROM `+st.own("ledger")+ofNote, st.layout.Target.Table)
}

// findFixed describes the sink's one table. If that is missing, gone tells whether it is not
// awaited either.
func (st store) findFixed(ctx context.Context, tx Tx) (stored *Stored, gone bool, err error) {
	if stored, err = tx.Describe(ctx, st.layout.Target.Table); stored != nil || err != nil {
		return stored, false, err
	}
	if awaited, err := st.awaited(ctx, tx); awaited || err != nil {
		return nil, false, err
	}
	stored, err = tx.Describe(ctx, st.layout.Target.Table) // another lane may just have made and filled it
	return stored, stored == nil && err == nil, err
}

// describe returns nil for a table that a batch may make.
func (st store) describe(ctx context.Context, tx Tx, name string, fixed bool) (*Stored, error) {
	if !fixed {
		return tx.Describe(ctx, name)
	}
	stored, gone, err := st.findFixed(ctx, tx)
	if gone {
		return nil, errRemoved(name)
	}
	return stored, err
}

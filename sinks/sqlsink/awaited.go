package sqlsink

import (
	"context"
	"fmt"

	"forebay/sinks"
)

// findFixed describes the sink's one table. If that is missing, gone tells whether it is not
// awaited either.
func (st store) findFixed(ctx context.Context, tx Tx) (stored *Stored, gone bool, err error) {
	if stored, err = tx.Describe(ctx, st.layout.Target.Table); stored != nil || err != nil {
		return stored, false, err
	}
	if awaited, err := st.Notes().IsAwaited(ctx, tx); awaited || err != nil {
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

func errRemoved(table string) error {
	return sinks.Reopen(fmt.Errorf("the table was dropped while the sink was open: no such table: %s", table))
}

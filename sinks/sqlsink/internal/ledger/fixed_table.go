package ledger

import (
	"context"
	"fmt"

	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// FindFixed returns the definition of a single-table sink's table, or nil if the table is missing.
// gone is true if the table is missing and is not awaited either.
func (st Store) FindFixed(ctx context.Context, tx sqlmodel.Tx) (stored *sqlmodel.Stored, gone bool, err error) {
	if stored, err = tx.Describe(ctx, st.layout.Target.Table); stored != nil || err != nil {
		return stored, false, err
	}
	if awaited, err := st.Notes().IsAwaited(ctx, tx); awaited || err != nil {
		return nil, false, err
	}
	stored, err = tx.Describe(ctx, st.layout.Target.Table) // another lane may just have created and filled it
	return stored, stored == nil && err == nil, err
}

// Describe returns the definition of a table, or nil if the table is missing and a batch may create
// it. fixed says that the table is the sink's only one; Describe then fails if the table was
// dropped.
func (st Store) Describe(ctx context.Context, tx sqlmodel.Tx, name string, fixed bool) (*sqlmodel.Stored, error) {
	if !fixed {
		return tx.Describe(ctx, name)
	}
	stored, gone, err := st.FindFixed(ctx, tx)
	if gone {
		return nil, errRemoved(name)
	}
	return stored, err
}

func errRemoved(table string) error {
	return sinks.Reopen(fmt.Errorf("the table was dropped while the sink was open: no such table: %s", table))
}

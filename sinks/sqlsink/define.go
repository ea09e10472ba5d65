package sqlsink

import (
	"context"
	"fmt"

	"forebay/sinks/sqlsink/internal/model"
	"forebay/sinks/sqlsink/internal/planning"
)

// bindTable returns a table that is ready for rows. In a file, it first makes or changes the table.
func bindTable(ctx context.Context, l *model.Layout, tx Tx, name string, stored *Stored) (*Table, error) {
	t, changes, err := planning.Plan(l, tx, name, stored)
	if err != nil {
		return nil, err
	}
	if len(changes) > 0 {
		if l.Traits.Server {
			return nil, planning.ErrUndefined
		}
		if err := defineTable(ctx, l, tx, name, stored); err != nil {
			return nil, err
		}
		if stored, err = tx.Describe(ctx, name); err != nil {
			return nil, err
		}
		if t, _, err = planning.Plan(l, tx, name, stored); err != nil {
			return nil, err
		}
	}
	planning.MarkKept(l, t)
	return t, tx.Prepare(ctx, t)
}

// defineTable makes a table or adds its missing columns.
func defineTable(ctx context.Context, l *model.Layout, tx Definer, name string, stored *Stored) error {
	_, changes, err := planning.Plan(l, tx, name, stored)
	if stored == nil && err == nil {
		if err := warnOfNamesake(ctx, l, tx, name); err != nil {
			return err
		}
	}
	for _, statement := range changes {
		switch err := tx.Define(ctx, statement); {
		case err != nil && stored == nil:
			return fmt.Errorf("creating the table: %w", err)
		case err != nil:
			return fmt.Errorf("adding a column: %w", err)
		case stored != nil:
			l.Logger.Info("added a column to the table", "table", name, "statement", statement)
		case name != l.Target.Table:
			l.Logger.Info("created a table", "table", name)
		}
	}
	return err
}

package alter

import (
	"context"
	"fmt"

	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Bind returns a table that is ready to accept rows. In a database file, Bind first creates or
// alters the table if necessary. On a server, it returns [planning.ErrUndefined] instead.
func Bind(ctx context.Context, l *sqlmodel.Layout, tx sqlmodel.Tx, name string, stored *sqlmodel.Stored) (*sqlmodel.Table, error) {
	return bind(ctx, l, tx, name, stored, !l.Traits.Server)
}

// BindUnverified is Bind for a definition that may be outdated. It never alters the table, and returns
// [planning.ErrUndefined] instead.
func BindUnverified(ctx context.Context, l *sqlmodel.Layout, tx sqlmodel.Tx, name string, stored *sqlmodel.Stored) (*sqlmodel.Table, error) {
	return bind(ctx, l, tx, name, stored, false)
}

func bind(ctx context.Context, l *sqlmodel.Layout, tx sqlmodel.Tx, name string, stored *sqlmodel.Stored, mayAlter bool) (*sqlmodel.Table, error) {
	t, changes, err := planning.Plan(l, tx, name, stored)
	if err != nil {
		return nil, err
	}
	if len(changes) > 0 {
		if !mayAlter {
			return nil, planning.ErrUndefined
		}
		if err := define(ctx, l, tx, name, stored); err != nil {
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

// define creates a table or adds its missing columns.
func define(ctx context.Context, l *sqlmodel.Layout, tx sqlmodel.Definer, name string, stored *sqlmodel.Stored) error {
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

// warnOfNamesake logs a warning if a running sink is about to create a table whose name resembles
// that of an existing one. This is not an error, because the table name of one record must not stop
// the sink, and two topics may legitimately differ only in case.
func warnOfNamesake(ctx context.Context, l *sqlmodel.Layout, tx sqlmodel.Definer, name string) error {
	finder, ok := tx.(sqlmodel.NamesakeFinder)
	if !ok {
		return nil
	}
	meant, why, err := finder.Namesake(ctx, name)
	if meant != "" {
		l.Logger.Warn("creating a table although one with a similar name exists", "table", name, "reason", why,
			"help", fmt.Sprintf("if you meant %s, correct the table setting and give the sink a new name", meant))
	}
	return err
}

package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

// Check finds all problems of cfg at once, without touching the database. It finds those that New
// finds, and it compiles each expression in a database in memory. Only Open knows the columns that
// an existing table has besides the mapping's. The error joins a *sinks.SettingError for each
// problem.
func Check(ctx context.Context, cfg Config) error {
	s, err := build(cfg)
	t := tableOf(s.shared.Table())
	if len(t.cols) == 0 {
		return err
	}
	allKnown := cfg.Create && !sinks.HasFields(cfg.Mapper)
	return errors.Join(err, t.compile(ctx, allKnown, err != nil))
}

// compile prepares the statements. If they do not compile together, it tries each expression
// alone. If the settings are already known to be invalid, it reports only errors of expressions.
func (t *table) compile(ctx context.Context, allKnown, invalid bool) error {
	db, err := openDB("file::memory:")
	if err != nil {
		return err
	}
	defer func() { _ = db.Close() }()
	conn, err := db.Conn(ctx)
	if err != nil {
		return fmt.Errorf("opening an in-memory database: %w", err)
	}
	defer func() { _ = conn.Close() }()
	_, err = conn.ExecContext(ctx, t.createSQL())
	if err != nil && invalid { // the name may be at fault, and any other will do
		t.name = "t"
		if _, err := conn.ExecContext(ctx, t.createSQL()); err != nil {
			return nil
		}
	} else if err != nil {
		return fmt.Errorf("creating table %q: %w", t.name, bare(err))
	}
	if err = prepare(ctx, conn, t.insertSQL()); err == nil && !invalid {
		return nil
	}
	// SQLite checks the expressions only if the table has a unique index.
	if _, err := conn.ExecContext(ctx, "CREATE UNIQUE INDEX forebay_check ON "+quote(t.name)+" ("+quote(t.cols[0].name)+")"); err != nil {
		return fmt.Errorf("creating an index on table %q: %w", t.name, bare(err))
	}
	var errs []error
	for _, c := range t.cols {
		if c.update == "" {
			continue
		}
		err := prepare(ctx, conn, t.updateSQL(c))
		if err != nil && (allKnown || !strings.Contains(err.Error(), "no such column")) {
			errs = append(errs, sqlsink.Bad("update."+c.name, "%q: %w", c.update, bare(err)))
		}
	}
	if len(errs) == 0 && !invalid && (allKnown || !strings.Contains(err.Error(), "no such column")) {
		errs = append(errs, fmt.Errorf("compiling the statement for table %q: %w", t.name, bare(err)))
	}
	return errors.Join(errs...)
}

// updateSQL returns a statement that accumulates one column on any conflict. It compiles whatever
// the key is.
func (t *table) updateSQL(c column) string {
	one := table{name: t.name, mode: Insert, cols: slices.Clone(t.cols)}
	for i := range one.cols {
		one.cols[i].key, one.cols[i].update = false, ""
	}
	return one.insertSQL() + " ON CONFLICT DO UPDATE SET " + quote(c.name) + " = (" + c.update + ")"
}

func prepare(ctx context.Context, conn *sql.Conn, statement string) error {
	stmt, err := conn.PrepareContext(ctx, statement)
	if err != nil {
		return err
	}
	return stmt.Close()
}

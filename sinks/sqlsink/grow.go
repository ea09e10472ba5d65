package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"forebay/internal/record"
	"forebay/sinks"
)

// growTables is defineTables under fields. It reads the whole batch, and then makes and changes
// the tables. Another lane may be faster with other columns, so the next pass may ask for more.
func (a *attempt) growTables(ctx context.Context) error {
	a.unmade, a.grown = map[string]error{}, true
	surveys := map[string]*survey{}
	err := a.read(ctx, a.newRows(nil), func(rec *record.Record, rows []sinks.Row, name []byte, refused error) (err error) {
		if refused != nil {
			return nil //nolint:nilerr // the next pass refuses the record
		}
		s, known := surveys[string(name)]
		if !known && len(surveys) < maxTables && a.checkTableName(string(name)) == nil {
			s, err = a.beginSurvey(ctx, string(name))
			surveys[string(name)] = s
		}
		for i := 0; s != nil && i < len(rows); i++ {
			// The delete of a source table without a key has the whole row, and tells that fault.
			if !rows[i].Delete || (a.changes && rec.Key == nil) {
				s.add(&rows[i])
			}
		}
		return err
	})
	for _, name := range slices.Sorted(maps.Keys(surveys)) {
		if err == nil && surveys[name] != nil {
			if err = a.grow(ctx, surveys[name]); err != nil && a.fixed == "" {
				err = errTable(name, err)
			}
		}
	}
	return err
}

// beginSurvey returns nil for a table that the sink leaves as it is.
func (a *attempt) beginSurvey(ctx context.Context, name string) (*survey, error) {
	l, fixed := a.layout, a.fixed != ""
	var t *Table
	err := a.step(ctx, "table", func(ctx context.Context, tx Tx) error {
		stored, err := l.describe(ctx, tx, name, fixed)
		if err == nil && stored == nil && l.target.Create {
			t = l.newTable(name)
		} else if err == nil && stored != nil && l.target.AddColumns && l.checkFlag(stored) == nil {
			t, _ = l.planFields(name, stored) // the next pass reports a misfit
		}
		return err
	})
	if err != nil && !Misfit.Is(err) {
		return nil, err
	}
	if t == nil {
		return nil, nil
	}
	return l.newSurvey(t), nil
}

func (a *attempt) grow(ctx context.Context, s *survey) error {
	t, err := s.propose()
	if Misfit.Is(err) {
		a.unmade[s.table.Name] = err
		return nil
	}
	if (err != nil && a.isolatesTables()) || (errors.Is(err, errKeyless) && a.fixed == "") {
		a.unfit[s.table.Name] = err
		return nil
	}
	if err != nil || (len(s.wider) == 0 && !slices.ContainsFunc(t.Columns, func(c Column) bool { return c.stored == nil })) {
		return err
	}
	l, changed := a.layout, true
	err = a.step(ctx, "define", func(ctx context.Context, tx Tx) error {
		return lockDefinitions(ctx, tx, func() (err error) {
			if t.Stored == nil {
				return l.create(ctx, tx, t)
			}
			changed, err = l.alter(ctx, tx, t, s.wider)
			return err
		})
	})
	if Misfit.Is(err) && t.Stored == nil && a.fixed == "" {
		a.unmade[t.Name] = err
		return nil
	}
	if Misfit.Is(err) && a.isolatesTables() {
		a.unfit[t.Name] = err
		return nil
	}
	if err != nil {
		return err
	}
	a.grown = a.grown && !changed
	if s.unwrap != "" {
		l.logger.Warn("created columns from what looks like an event envelope; the mapping may need the unwrap setting", "table", t.Name, "setting", s.unwrap)
	}
	return nil
}

// lockDefinitions keeps other lanes from changing a table between a look at it and its change. A
// file has only one writer anyway.
func lockDefinitions(ctx context.Context, tx Definer, change func() error) error {
	if locker, ok := tx.(DefinitionLocker); ok {
		return locker.LockDefinitions(ctx, change)
	}
	return change()
}

func (l *layout) create(ctx context.Context, tx Definer, t *Table) error {
	if stored, err := tx.Describe(ctx, t.Name); stored != nil || err != nil {
		return err // another lane or another spelling of the name was faster
	}
	if err := l.warnOfNamesake(ctx, tx, t.Name); err != nil {
		return err
	}
	statement := tx.CreateSQL(t)
	if err := tx.Define(ctx, statement); err != nil {
		return fmt.Errorf("creating the table: %w; an administrator can create it instead with: %s", err, statement)
	}
	l.logger.Info("created a table", "table", t.Name, "statement", statement)
	return nil
}

// alter adds the columns that are not stored, and gives some their wider type.
func (l *layout) alter(ctx context.Context, tx Definer, t *Table, wider map[string]Column) (changed bool, err error) {
	if now, err := tx.Describe(ctx, t.Name); err != nil || !now.sameAs(t.Stored) {
		return true, err // the survey is out of date
	}
	for _, c := range t.Columns {
		if c.stored == nil {
			err = l.addColumn(ctx, tx, t, &c)
		} else if wide, ok := wider[c.Name]; ok {
			err = l.widenColumn(ctx, tx, t, &wide)
		}
		if err != nil {
			return false, err
		}
	}
	now, err := tx.Describe(ctx, t.Name)
	return !now.sameAs(t.Stored), err
}

func (l *layout) addColumn(ctx context.Context, tx Definer, t *Table, c *Column) error {
	statement := tx.AddSQL(t, c)
	switch err := tx.Define(ctx, statement); {
	case err == nil:
		l.logger.Info("added a column to the table", "table", t.Name, "statement", statement)
	case Misfit.Is(err) && l.rest != nil && c.cell == 0 && !c.NotNull() && !c.Version && !c.MarksDeleted:
		l.logger.Warn("failed to add a column; storing its field in the rest column instead", "table", t.Name, "column", c.Name, "reason", err)
	default:
		return fmt.Errorf("adding column %q: %w", c.Name, err)
	}
	return nil
}

func (l *layout) widenColumn(ctx context.Context, tx Definer, t *Table, wide *Column) error {
	err := Misfit.Mark(errors.ErrUnsupported)
	if widener, ok := tx.(Widener); ok {
		err = widener.Widen(ctx, t, wide)
	}
	switch {
	case err == nil:
		l.logger.Info("widened a column of the table", "table", t.Name, "column", wide.Name, "type", wide.SQL)
	case Misfit.Is(err): // one record must not stop the sink
		l.logger.Warn("failed to widen a column", "table", t.Name, "column", wide.Name, "type", wide.SQL, "reason", err)
	default:
		return fmt.Errorf("widening column %q to %s: %w", wide.Name, wide.SQL, err)
	}
	return nil
}

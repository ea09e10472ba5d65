package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/model"
	"forebay/sinks/sqlsink/internal/planning"
)

// growTables is defineTables under fields. It reads the whole batch, and then makes and changes
// the tables. Another lane may be faster with other columns, so the next pass may ask for more.
func (a *attempt) growTables(ctx context.Context) error {
	a.unmade, a.grown = map[string]error{}, true
	surveys := map[string]*planning.Survey{}
	var first record.Slot
	err := a.read(ctx, a.layout.NewRows(nil), func(rec *record.Record, rows []sinks.Row, name []byte, refused error) (err error) {
		if refused != nil {
			return nil //nolint:nilerr // the next pass refuses the record
		}
		if len(surveys) == 0 {
			first = slotOf(a.batch)
		}
		s, known := surveys[string(name)]
		if !known && len(surveys) < maxTables && a.layout.CheckTableName(string(name)) == nil {
			s, err = a.beginSurvey(ctx, string(name))
			surveys[string(name)] = s
		}
		for i := 0; s != nil && i < len(rows); i++ {
			// The delete of a source table without a key has the whole row, and tells that fault.
			if !rows[i].Delete || (a.layout.HasChanges && rec.Key == nil) {
				s.Add(&rows[i])
			}
		}
		return err
	})
	for _, name := range slices.Sorted(maps.Keys(surveys)) {
		if err == nil && surveys[name] != nil {
			if err = a.grow(ctx, surveys[name], first); err != nil && a.fixed == "" {
				err = model.ErrTable(name, err)
			}
		}
	}
	return err
}

// beginSurvey returns nil for a table that the sink leaves as it is.
func (a *attempt) beginSurvey(ctx context.Context, name string) (*planning.Survey, error) {
	l, st, fixed := a.layout, a.store, a.fixed != ""
	var t *Table
	err := a.step(ctx, "table", func(ctx context.Context, tx Tx) error {
		stored, err := st.describe(ctx, tx, name, fixed)
		if err == nil {
			t = planning.GrowableTable(l, name, stored)
		}
		return err
	})
	if err != nil && !Misfit.Is(err) {
		return nil, err
	}
	if t == nil {
		return nil, nil
	}
	return planning.NewSurvey(l, t), nil
}

// grow creates or alters the table of a survey. first is the place of the batch's first record.
func (a *attempt) grow(ctx context.Context, s *planning.Survey, first record.Slot) error {
	t, err := s.Propose()
	if Misfit.Is(err) {
		a.unmade[s.TableName()] = err
		return nil
	}
	if (err != nil && a.isolatesTables()) || (errors.Is(err, planning.ErrKeyless) && a.fixed == "") {
		a.unfit[s.TableName()] = err
		return nil
	}
	if err != nil {
		return err
	}
	changes := slices.Concat(planning.Additions(t), s.Widenings(t))
	if len(changes) == 0 {
		return nil
	}
	l, changed := a.layout, true
	err = a.step(ctx, "define", func(ctx context.Context, tx Tx) (err error) {
		if t.Stored == nil {
			return lockDefinitions(ctx, tx, func() error { return a.create(ctx, tx, t) })
		}
		run := &alterRun{sink: a.sink, ledger: a.ledger, tx: tx, table: t, changes: toAttempt(changes), first: first, dropsRefused: a.batch.DropsRefused}
		changed, err = run.apply(ctx)
		return err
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
	if unwrap := s.SuggestedUnwrap(); unwrap != "" {
		l.Logger.Warn("created columns from what looks like an event envelope; the mapping may need the unwrap setting", "table", t.Name, "setting", unwrap)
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

func (lg *ledger) create(ctx context.Context, tx Tx, t *Table) error {
	if stored, err := tx.Describe(ctx, t.Name); stored != nil || err != nil {
		return err // another lane or another spelling of the name was faster
	}
	if err := warnOfNamesake(ctx, lg.layout, tx, t.Name); err != nil {
		return err
	}
	if lg.layout.Traits.Server { // a dropped table of this name may have left a history
		if err := lg.Notes().DeleteHistory(ctx, tx, t.Name); err != nil {
			return err
		}
	}
	statement := tx.CreateSQL(t)
	if err := tx.Define(ctx, statement); err != nil {
		return fmt.Errorf("creating the table: %w; an administrator can create it instead with: %s", err, statement)
	}
	lg.layout.Logger.Info("created a table", "table", t.Name, "statement", statement)
	return nil
}

package sqlsink

import (
	"context"
	"errors"
	"maps"
	"slices"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/alter"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// growTables does the work of defineTables for a mapping that uses fields. Another lane may get there
// first with different columns, and one change may reveal the need for another, so the next pass may
// request further changes. In a database file, the rollback of that pass undoes the earlier changes, so
// growTables then surveys the batch until it needs no more of them.
func (a *attempt) growTables(ctx context.Context) error {
	isRepeated := a.hasGrownFile()
	err := a.surveyAndGrow(ctx)
	for i := 0; isRepeated && err == nil && !a.grown && i < maxRestarts; i++ {
		err = a.surveyAndGrow(ctx)
	}
	return err
}

// hasGrownFile reports whether the attempt has called growTables in a transaction, whose rollback
// removes the changes again.
func (a *attempt) hasGrownFile() bool {
	return !a.layout.Traits.Server && a.layout.HasFields && a.createErrors != nil
}

// surveyAndGrow surveys the whole batch, and then creates and alters the tables.
func (a *attempt) surveyAndGrow(ctx context.Context) error {
	a.createErrors = map[string]error{}
	a.grown = true
	surveys := map[string]*planning.Survey{}
	var first record.Slot
	err := a.readForTables(ctx, func(rec *record.Record, rows []sinks.Row, name []byte, refused error) (err error) {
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
			s.NoteKey(&rows[i])
			// A delete event from a source table without a key contains the whole row. It is
			// surveyed, so that the missing key is reported.
			if !rows[i].Delete || (a.layout.HasChanges && rec.Key == nil) {
				s.Add(&rows[i])
			}
		}
		return err
	})
	for _, name := range slices.Sorted(maps.Keys(surveys)) {
		if err == nil && surveys[name] != nil {
			if err = a.grow(ctx, surveys[name], first); err != nil && a.fixed == "" {
				err = sqlmodel.ErrTable(name, err)
			}
		}
	}
	return err
}

// beginSurvey starts the survey of a table. It returns nil if the sink will not create or alter
// that table.
func (a *attempt) beginSurvey(ctx context.Context, name string) (*planning.Survey, error) {
	l := a.layout
	st := a.sink.store
	fixed := a.fixed != ""
	var t *Table
	err := a.step(ctx, "table", func(ctx context.Context, tx Tx) error {
		stored, err := st.Describe(ctx, tx, name, fixed)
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

// grow creates or alters the table of a survey. first is the position of the batch's first record.
func (a *attempt) grow(ctx context.Context, s *planning.Survey, first record.Slot) error {
	t, changes, err := s.Changes()
	if Misfit.Is(err) {
		a.createErrors[s.TableName()] = err
		return nil
	}
	isKeylessOfMany := errors.Is(err, planning.ErrKeyless) && a.fixed == ""
	if isKeylessOfMany || (err != nil && a.isolatesTables()) {
		a.incompatible[s.TableName()] = err
		return nil
	}
	if err != nil {
		return err
	}
	if len(changes) == 0 {
		return nil
	}
	request := alter.Request{Table: t, Changes: changes, First: first, DropsRefused: a.batch.DropsRefused}
	changer := a.sink.changer
	lg := a.ledger
	var changed bool
	err = a.step(ctx, "define", func(ctx context.Context, tx Tx) (err error) {
		changed, err = changer.Apply(ctx, tx, lg, request)
		return err
	})
	if Misfit.Is(err) && t.Stored == nil && a.fixed == "" {
		a.createErrors[t.Name] = err
		return nil
	}
	if Misfit.Is(err) && a.isolatesTables() {
		a.incompatible[t.Name] = err
		return nil
	}
	if err != nil {
		return err
	}
	a.grown = a.grown && !changed
	if unwrap := s.SuggestedUnwrap(); unwrap != "" {
		a.layout.Logger.Warn("created columns from what looks like an event envelope; the mapping may need the unwrap setting", "table", t.Name, "setting", unwrap)
	}
	return nil
}

// slotOf returns the position of the record that a batch is reading.
func slotOf(b *record.Batch) record.Slot {
	if b.Slot == nil {
		return record.Slot{Seq: b.ID.Seq, CutAt: b.CutAt}
	}
	return b.Slot()
}

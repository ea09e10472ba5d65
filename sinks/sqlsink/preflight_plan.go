package sqlsink

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"forebay/internal/base/preflight"
	"forebay/internal/record"
	"forebay/sinks"
)

// tableLister is an optional part of a [TableReader].
type tableLister interface {
	// TableNames lists the tables and views, as values for [Target.Table].
	TableNames(ctx context.Context) ([]string, error)
}

// Plan implements [preflight.Checker].
func (s ServerSink) Plan(ctx context.Context, sample preflight.Sample, into *preflight.SinkPlan) error {
	return s.PlanBy(ctx, s.accessTables, sample, into)
}

// PlanBy says which tables and columns a batch of sampled records would create or change.
func (s *Sink) PlanBy(ctx context.Context, access TableAccess, sample preflight.Sample, into *preflight.SinkPlan) error {
	byTable, err := s.sampleByTable(ctx, sample)
	if err != nil {
		return err
	}
	stored, existing := map[string]*Stored{}, []string(nil)
	err = access(ctx, func(db TableReader) (err error) {
		for name := range byTable {
			if stored[name], err = db.Describe(ctx, name); err != nil {
				return err
			}
		}
		if lister, ok := db.(tableLister); ok && slices.Contains(slices.Collect(maps.Values(stored)), nil) {
			existing, err = lister.TableNames(ctx)
		}
		return err
	})
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(byTable)) {
		plan := preflight.TablePlan{Name: name, Exists: stored[name] != nil}
		if !plan.Exists {
			plan.Similar = preflight.SimilarName(name, existing)
		}
		if err := s.planTable(ctx, stored[name], byTable[name], &plan); err != nil {
			plan.Problem = err.Error()
		}
		into.Tables = append(into.Tables, plan)
	}
	return nil
}

// sampleByTable also has the tables whose names are known without a record.
func (l *layout) sampleByTable(ctx context.Context, sample preflight.Sample) (map[string][]record.Record, error) {
	byTable := map[string][]record.Record{}
	for _, name := range l.setupTables(SetupOptions{Topics: sample.Topics}) {
		byTable[name] = nil
	}
	if l.names == nil {
		byTable[l.target.Table] = sample.Records
		return byTable, nil
	}
	for _, rec := range sample.Records {
		name, refused, err := l.names.Fetching(ctx, &rec)
		if err != nil {
			return nil, err
		}
		if refused == nil && l.checkTableName(string(name)) == nil {
			byTable[string(name)] = append(byTable[string(name)], rec)
		}
	}
	return byTable, nil
}

func (l *layout) planTable(ctx context.Context, stored *Stored, records []record.Record, plan *preflight.TablePlan) error {
	t, err := l.dryPlan(plan.Name, stored)
	switch {
	case errors.Is(err, errNotYet):
		t = l.newTable(plan.Name)
	case err != nil && !errors.Is(err, errUndefined):
		return err
	case !l.fields:
		plan.Added = columnPlans(additionsTo(t))
		return nil
	default:
		t, _ = l.planFields(plan.Name, stored) // with the columns that await their first value
	}
	found, err := l.surveyOf(ctx, t, records)
	if err != nil || found == nil {
		return err
	}
	if stored == nil || l.target.AddColumns {
		if t, err = found.propose(); err != nil {
			return err
		}
		plan.Added, plan.Widened = columnPlans(additionsTo(t)), columnPlans(found.widenings(t))
	}
	for _, f := range found.Fields() {
		hasColumn := slices.ContainsFunc(t.Columns, func(c Column) bool { return c.note.field == f.Name })
		if awaitsValue := f.Kind == "" && l.target.AddColumns; !hasColumn && !awaitsValue {
			plan.Unstored = append(plan.Unstored, f.Name)
		}
	}
	if l.rest != nil {
		plan.RestColumn = l.rest.Name
	}
	return nil
}

// surveyOf returns nil if no record writes a row.
func (l *layout) surveyOf(ctx context.Context, t *Table, records []record.Record) (found *survey, _ error) {
	rows := l.newRows(nil)
	for _, rec := range records {
		if _, err := sinks.ApplyAll(ctx, l.mapper, &rec, rows); err != nil {
			return nil, err
		}
		for i := range rows.List {
			if rows.List[i].Delete {
				continue
			}
			if found == nil {
				found = l.newSurvey(t)
			}
			found.add(&rows.List[i])
		}
	}
	return found, nil
}

func columnPlans(changes []*Change) (plans []preflight.ColumnPlan) {
	for _, c := range changes {
		plans = append(plans, preflight.ColumnPlan{Name: c.Column.Name, Type: cmp.Or(c.Column.SQL, "any")})
	}
	return plans
}

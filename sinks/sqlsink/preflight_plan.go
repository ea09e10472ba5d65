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
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/reader"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Plan implements [preflight.Checker].
func (s ServerSink) Plan(ctx context.Context, sample preflight.Sample, into *preflight.SinkPlan) error {
	if err := s.PlanBy(ctx, s.conns.accessTables, sample, into); err != nil || !s.layout.Target.Replica {
		return err
	}
	return s.conns.read(ctx, func(ctx context.Context, tx Tx) error { return s.hazards.Plan(ctx, tx, sample.Topics, into) })
}

// PlanBy reports which tables and columns a batch of sampled records would create or change. It
// obtains its connection from access.
func (s *Sink) PlanBy(ctx context.Context, access TableAccess, sample preflight.Sample, into *preflight.SinkPlan) error {
	outlines := func(ctx context.Context, topics []string) ([]preflight.Outline, error) {
		return reader.Outlines(ctx, s.layout, access, topics)
	}
	if preflight.AnswerOutlines(ctx, sample, outlines) {
		return nil
	}
	byTable, err := sampleByTable(ctx, s.layout, sample)
	if err != nil {
		return err
	}
	stored := map[string]*Stored{}
	var existing []string
	err = access(ctx, func(db TableReader) (err error) {
		for name := range byTable {
			if stored[name], err = db.Describe(ctx, name); err != nil {
				return err
			}
		}
		if lister, ok := db.(reader.NameLister); ok && slices.Contains(slices.Collect(maps.Values(stored)), nil) {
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
		if err := planTable(ctx, s.layout, stored[name], byTable[name], &plan); err != nil {
			plan.Problem = err.Error()
		}
		if err := planMerge(ctx, s.layout, name, byTable[name], into); err != nil {
			return err
		}
		into.Tables = append(into.Tables, plan)
	}
	return nil
}

// sampleByTable groups the sampled records by table. The result also includes the tables whose
// names are known without a record.
func sampleByTable(ctx context.Context, l *sqlmodel.Layout, sample preflight.Sample) (map[string][]record.Record, error) {
	byTable := map[string][]record.Record{}
	for _, name := range setupTables(l, SetupOptions{Topics: sample.Topics}) {
		byTable[name] = nil
	}
	if l.Pattern == nil {
		byTable[l.Target.Table] = sample.Records
		return byTable, nil
	}
	for _, rec := range sample.Records {
		name, refused, err := l.Pattern.Fetching(ctx, &rec)
		if err != nil {
			return nil, err
		}
		if refused == nil && l.CheckTableName(string(name)) == nil {
			byTable[string(name)] = append(byTable[string(name)], rec)
		}
	}
	return byTable, nil
}

func planTable(ctx context.Context, l *sqlmodel.Layout, stored *Stored, records []record.Record, plan *preflight.TablePlan) error {
	t, err := planning.DryPlan(l, plan.Name, stored)
	switch {
	case errors.Is(err, planning.ErrNotYet):
		t = l.NewTable(plan.Name)
	case err != nil && !errors.Is(err, planning.ErrUndefined):
		return err
	case !l.HasFields:
		plan.Added = columnPlans(planning.Additions(t))
		return nil
	default:
		t, _ = planning.PlanFields(l, plan.Name, stored) // with the columns that await their first value
	}
	found, err := surveyOf(ctx, l, t, records)
	if err != nil || found == nil {
		return err
	}
	if stored == nil || l.Target.AddColumns {
		if t, err = found.Propose(); err != nil {
			return err
		}
		plan.Added = columnPlans(planning.Additions(t))
		plan.Widened = columnPlans(found.Widenings(t))
	}
	for _, f := range found.Fields() {
		hasColumn := slices.ContainsFunc(t.Columns, func(c Column) bool { return sqlmodel.BindingOf(&c).Note.Field == f.Name })
		if awaitsValue := f.Kind == "" && l.Target.AddColumns; !hasColumn && !awaitsValue {
			plan.Unstored = append(plan.Unstored, f.Name)
		}
	}
	if l.Rest != nil {
		plan.RestColumn = l.Rest.Name
	}
	return nil
}

// surveyOf surveys the fields of the records for a table. It returns nil if no record writes a row.
func surveyOf(ctx context.Context, l *sqlmodel.Layout, t *Table, records []record.Record) (found *planning.Survey, _ error) {
	rows := l.NewRows(nil)
	for _, rec := range records {
		if _, err := sinks.ApplyAll(ctx, l.Mapper, &rec, rows); err != nil {
			return nil, err
		}
		for i := range rows.List {
			if rows.List[i].Delete {
				continue
			}
			if found == nil {
				found = planning.NewSurvey(l, t)
			}
			found.Add(&rows.List[i])
		}
	}
	return found, nil
}

func columnPlans(changes []*planning.Change) (plans []preflight.ColumnPlan) {
	for _, c := range changes {
		plans = append(plans, preflight.ColumnPlan{Name: c.Column.Name, Type: cmp.Or(c.Column.SQL, "any")})
	}
	return plans
}

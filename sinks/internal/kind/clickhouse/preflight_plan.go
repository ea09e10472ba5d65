package clickhouse

import (
	"context"

	"forebay/internal/base/preflight"
	"forebay/sinks"
	"forebay/sinks/internal/rest"
)

// Plan implements [preflight.Checker].
func (k *sink) Plan(ctx context.Context, sample preflight.Sample, into *preflight.SinkPlan) error {
	if preflight.AnswerOutlines(ctx, sample, k.outlines) {
		return nil
	}
	s, err := k.schemas.read(ctx)
	if err != nil {
		return judge(err)
	}
	plan := preflight.TablePlan{Name: k.server.settings.Table, Exists: true}
	if err := k.planTable(ctx, s, sample, &plan); err != nil {
		plan.Problem = err.Error()
	}
	into.Tables = append(into.Tables, plan)
	return nil
}

func (k *sink) planTable(ctx context.Context, s *schema, sample preflight.Sample, plan *preflight.TablePlan) error {
	addsColumns := k.server.settings.AddColumns
	if column := rest.Of(k.mapper); column != nil {
		plan.RestColumn = column.Name
		if s.column(column.Name) == nil && addsColumns {
			added := preflight.ColumnPlan{Name: column.Name, Type: newColumn{}.sqlType()}
			plan.Added = append(plan.Added, added)
			s.columns = append(s.columns, resultRow{Name: added.Name, Type: added.Type})
		}
	}
	t, err := newTable(s, k.mapper, k.server.settings)
	if err != nil {
		return err
	}
	found := newColumnPlanner(s, t, k.mapper)
	rows := sinks.Rows{ColumnsOnly: true, FillsRest: true}
	for _, rec := range sample.Records {
		if _, err := sinks.ApplyAll(ctx, k.mapper, &rec, &rows); err != nil {
			return err
		}
		if len(rows.List) > 0 {
			found.add(&rows.List[0])
		}
	}
	if !addsColumns {
		for _, f := range found.Fields() {
			plan.Unstored = append(plan.Unstored, f.Name)
		}
		return nil
	}
	var added []newColumn
	added, plan.Unstored = found.newColumns()
	for _, c := range added {
		plan.Added = append(plan.Added, preflight.ColumnPlan{Name: c.name, Type: c.sqlType()})
	}
	for _, w := range found.Widenings() {
		plan.Widened = append(plan.Widened, preflight.ColumnPlan{Name: t.columns[w.Column].name, Type: w.Type.sql})
	}
	return nil
}

package iceberg

import (
	"context"
	"errors"
	"maps"
	"slices"

	"forebay/internal/base/preflight"
	"forebay/internal/record"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/state"
)

// Plan implements [preflight.Checker].
func (s *Sink) Plan(ctx context.Context, sample preflight.Sample, into *preflight.SinkPlan) error {
	if preflight.AnswerOutlines(ctx, sample, s.outlines) {
		return nil
	}
	plan, err := s.planTable(ctx, sample)
	if err == nil {
		into.Tables = append(into.Tables, plan)
	}
	return err
}

func (s *Sink) planTable(ctx context.Context, sample preflight.Sample) (preflight.TablePlan, error) {
	plan := preflight.TablePlan{Name: s.table.name}
	var shape *datafile.Table
	switch v, err := s.table.load(ctx); {
	case err == nil:
		plan.Exists = true
		shape = v.Shape()
	case !errors.Is(err, catalog.ErrNoTable):
		return plan, err
	default:
		if lister, ok := s.table.catalog.(*catalog.Client); ok {
			plan.Similar = preflight.SimilarName(plan.Name, lister.Neighbours(ctx))
		}
	}
	if !plan.Exists && !s.settings.Create {
		plan.Problem = "the table does not exist and create = false"
	} else if err := s.rows.Describe(ctx, shape, sample.Batch(), &plan); err != nil {
		plan.Problem = err.Error()
	}
	return plan, nil
}

// Plan implements [preflight.Checker].
func (s *TableSet) Plan(ctx context.Context, sample preflight.Sample, into *preflight.SinkPlan) error {
	if preflight.AnswerOutlines(ctx, sample, s.outlines) {
		return nil
	}
	byTable := map[state.MemberName][]record.Record{}
	for _, rec := range sample.Records {
		name, _, err := s.router.route(ctx, &rec)
		if err != nil {
			return err
		}
		if name != "" {
			byTable[name] = append(byTable[name], rec)
		}
	}
	names := slices.Sorted(maps.Keys(byTable))
	plans := make([]preflight.TablePlan, len(names))
	err := eachTable(names, func(i int, name state.MemberName) error {
		if table := s.settings.tableName(name); s.settings.forbidsName(table) {
			plans[i] = preflight.TablePlan{
				Name:    table,
				Problem: noHyphens + `; replace them in the table setting, as in {replace(topic, "-", "_")}`,
			}
			return nil
		}
		sink, err := s.sinkOf(name, s.ownEnv())
		if err != nil {
			return err
		}
		defer sink.table.close()
		plans[i], err = sink.planTable(ctx, preflight.Sample{Records: byTable[name]})
		return err
	})
	if err == nil {
		into.Tables = plans
	}
	return err
}

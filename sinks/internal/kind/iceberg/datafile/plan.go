package datafile

import (
	"cmp"
	"context"
	"slices"

	"github.com/apache/iceberg-go"

	"forebay/internal/base/preflight"
	"forebay/internal/record"
	"forebay/sinks"
)

// Describe fills plan with the changes that [Writer.Plan] would propose. table may be nil.
func (w *Writer) Describe(ctx context.Context, table *Table, b *record.Batch, plan *preflight.TablePlan) error {
	want, err := w.Plan(ctx, table, b)
	if err != nil {
		return err
	}
	if want != nil {
		compareColumns(table, want, plan)
	}
	if table = cmp.Or(want, table); table == nil || !w.layout.fields {
		return nil
	}
	if w.layout.rest != nil {
		plan.RestColumn = w.layout.rest.Name
	}
	plan.Unstored, err = w.layout.unstored(ctx, table, b)
	return err
}

// compareColumns adds the new and widened columns to plan. A struct that gains a member counts as
// widened.
func compareColumns(old, grown *Table, plan *preflight.TablePlan) {
	for _, f := range grown.Schema.Fields() {
		var was iceberg.Type
		if old != nil {
			was, _ = old.Schema.FindTypeByID(f.ID)
		}
		if column := (preflight.ColumnPlan{Name: f.Name, Type: f.Type.String()}); was == nil {
			plan.Added = append(plan.Added, column)
		} else if !was.Equals(f.Type) {
			plan.Widened = append(plan.Widened, column)
		}
	}
}

// unstored lists the fields that have a value, but no column.
func (l *layout) unstored(ctx context.Context, table *Table, b *record.Batch) (names []string, _ error) {
	bound, err := l.bind(table)
	if err != nil {
		return nil, err
	}
	s := bound.newShaper()
	err = l.read(ctx, b, l.rowsFor(bound), func(_ *record.Record, rows []sinks.Row, _ error) error {
		for i := range rows {
			if rows[i].Delete || s.place(&rows[i]) != nil {
				continue
			}
			for _, f := range s.binder.Unmatched {
				if name := string(f.Name); !f.IsNil() && !slices.Contains(names, name) {
					names = append(names, name)
				}
			}
		}
		return nil
	})
	return names, err
}

package reader

import (
	"context"
	"fmt"

	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/sourcedial"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// database implements [readback.Database].
type database struct {
	readback.Dialer
	layout *sqlmodel.Layout
	access TableAccess
}

// database returns nil unless the dialect can connect to a source database.
func (r *tableSet) database() readback.Database {
	dialer, ok := r.layout.Dialect.(sourcedial.Dialect)
	if !ok {
		return nil
	}
	return &database{Dialer: dialer, layout: r.layout, access: r.access}
}

func (d *database) TableOf(ctx context.Context, rec *record.Record) (name string, refused, err error) {
	if d.layout.Pattern == nil {
		return d.layout.Target.Table, nil, nil
	}
	named, refused, err := d.layout.Pattern.Fetching(ctx, rec)
	if refused != nil || err != nil {
		return "", refused, err
	}
	return string(named), d.layout.CheckTableName(string(named)), nil
}

func (d *database) Target(ctx context.Context, name string) (*readback.Target, error) {
	var stored *sqlmodel.Stored
	err := d.access(ctx, func(db TableReader) (err error) {
		stored, err = db.Describe(ctx, name)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("reading table %q in %s: %w", name, d.layout.Traits.Where, err)
	}
	settings := &d.layout.Target
	target := &readback.Target{
		SQLName: d.layout.Dialect.Qualify(name), Exists: stored != nil, Expressions: map[string]string{},
		OmitsFields:       settings.AddColumnsStated && !settings.AddColumns && d.layout.Rest == nil,
		IgnoresDuplicates: settings.IgnoreDuplicates, MergesTables: settings.MergeTables,
	}
	if stored != nil {
		describeColumns(d.layout, planning.FieldTable(d.layout, name, stored), target)
	}
	return target, nil
}

func describeColumns(l *sqlmodel.Layout, t *sqlmodel.Table, into *readback.Target) {
	planning.MarkKept(l, t)
	var fields, columns []string
	for i := range t.Columns {
		c := &t.Columns[i]
		binding := sqlmodel.BindingOf(c)
		if binding.Stored == nil || binding.IsRest || byname.IsOrigin(c.Name) {
			continue
		}
		if c.MarksDeleted {
			into.SoftDelete = c.Name
			continue
		}
		fields, columns = append(fields, sqlmodel.FieldName(c)), append(columns, c.Name)
		if c.Key {
			into.Key = append(into.Key, c.Name)
		}
		if c.Preserved {
			into.Preserved = append(into.Preserved, c.Name)
		}
		if binding.Expression != "" {
			into.Expressions[c.Name] = binding.Expression
		}
	}
	for _, c := range t.Stored.Columns {
		if c.Computed { // the sink does not write it, but it must still equal the source's
			fields, columns = append(fields, c.Name), append(columns, c.Name)
		}
	}
	into.ColumnOf = func(field string) string {
		if i := byname.LookUp(fields, field); i >= 0 {
			return columns[i]
		}
		return ""
	}
}

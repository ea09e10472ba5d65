package planning

import (
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/tabular"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// describe returns a table as the shared binder needs it, with the same indexes for its columns.
func describe(l *sqlmodel.Layout, t *sqlmodel.Table) tabular.Table {
	described := tabular.Table{Sink: tabular.SQL, Rest: l.Rest, AddsColumns: l.Target.AddColumns}
	for i := range l.Columns {
		c := &l.Columns[i]
		b := sqlmodel.BindingOf(c)
		described.Cells = append(described.Cells, tabular.Cell{Name: c.Name, Expression: b.Expression, IsFromValue: b.FromValue})
	}
	for i := range t.Columns {
		described.Columns = append(described.Columns, describeColumn(&t.Columns[i]))
	}
	if t.Stored == nil {
		return described
	}
	for _, c := range t.Stored.Columns {
		if c.Computed && c.Name != sqlmodel.OwnID {
			described.Computed = append(described.Computed, c.Name)
		}
	}
	return described
}

func describeColumn(c *sqlmodel.Column) tabular.Column {
	b := sqlmodel.BindingOf(c)
	described := tabular.Column{Cell: tabular.NoCell, NeedsExactName: b.Note.Field != ""}
	if b.Cell > 0 {
		described.Cell = b.Cell - 1
	}
	isOrigin := byname.IsOrigin(c.Name)
	if isOrigin && b.Expression == "" {
		described.Origin = sqlmodel.LowerASCII(c.Name)
	}
	if b.Cell == 0 && !isOrigin && !c.MarksDeleted {
		described.Field = sqlmodel.FieldName(c)
	}
	return described
}

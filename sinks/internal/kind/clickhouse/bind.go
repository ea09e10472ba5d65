package clickhouse

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/internal/rest"
	"forebay/sinks/internal/tabular"
)

// newTable determines how the rows of a mapping fill the table's columns.
func newTable(s *schema, m sinks.Mapper, settings *Settings) (*table, error) {
	described := mapped.Describe(m)
	t := &table{
		needsField:  sinks.HasFields(m),
		addsColumns: settings.AddColumns,
		omitsFields: settings.AddColumnsStated && !settings.AddColumns,
		hasChanges:  described.Changes,
		decodes:     described.Decodes(),
		writer:      writer{nulls: settings.Nulls, zone: s.capabilities.zone},
		width:       len(s.columns),
		folded:      map[string]int{},
		splits:      splitsOf(s, settings),
	}
	t.readColumns(s, sinks.RulesOf(m, -1))
	t.groupNested(described)
	var names []string
	for _, c := range t.columns {
		names = append(names, c.name)
		t.folded[typed.Fold(c.name)]++
	}
	if err := t.bindRest(m, names); err != nil {
		return nil, err
	}
	if err := t.bindCells(described, names, s, settings.AddColumns); err != nil {
		return nil, err
	}
	t.values = make([]typed.Value, len(t.columns))
	t.watch = t.newWatch(described)
	t.timestamp = slices.IndexFunc(t.columns, func(c column) bool {
		isFilledByField := c.cell < 0 || c.byField
		return c.name == timestampColumn && !c.defaulted && isFilledByField
	})
	if (described.Changes || t.decodes) && s.isReplacing() {
		t.replacing = newReplacing(t, s, described, settings)
	}
	if column := rest.Of(m); column != nil && column.TakesMisfits {
		if s.hidden != nil {
			return nil, fmt.Errorf("reading the table's keys, which mapping.rest requires: %w", s.hidden)
		}
		t.allowMisfits(column, s.keyColumns())
	}
	t.binder = t.newBinder(described, rest.Of(m))
	return t, nil
}

func (t *table) readColumns(s *schema, rules typed.Rules) {
	var quoted []string
	for _, d := range s.columns {
		if d.isComputed() {
			t.computed = append(t.computed, d.Name)
			continue
		}
		quoted = append(quoted, quote(d.Name, "`"))
		t.columns = append(t.columns, column{
			name: d.Name, sql: d.Type, label: append(typed.AppendQuoted(nil, []byte(d.Name)), ':'), kind: parseKind(d.Type),
			rules: rules, cell: tabular.NoCell, origin: sinks.OriginKind(d.Name) != "", field: d.createdFor(),
			defaulted: d.hasDefault(), required: d.hasDefault() && !s.capabilities.defaults,
		})
	}
	if slices.ContainsFunc(s.columns, func(d resultRow) bool { return d.Default == "EPHEMERAL" }) {
		t.list = " (" + strings.Join(quoted, ",") + ")"
	}
}

// indexOf returns the index of the column with exactly this name, or -1.
func (t *table) indexOf(name string) int {
	return slices.IndexFunc(t.columns, func(c column) bool { return c.name == name })
}

// bindCells finds the table's column for each column of the mapping. If mayLack is true, a missing
// column is noted for addColumns instead of causing an error.
func (t *table) bindCells(m mapped.Mapping, names []string, s *schema, mayLack bool) error {
	for i, cell := range m.Columns {
		if i == m.Rest {
			continue
		}
		if cell.Expression != "" && byname.FromValue(cell.Name, cell.Expression) {
			t.needsField = false
		}
		at := byname.LookUp(names, cell.Name)
		if at < 0 && mayLack && s.column(cell.Name) == nil {
			t.lacking = append(t.lacking, i)
			continue
		}
		if at < 0 || t.columns[at].cell >= 0 {
			return fmt.Errorf("the table has no insertable column %q; add the column, or correct the mapping", cell.Name)
		}
		c := &t.columns[at]
		c.cell = i
		c.rules = cell.Rules
		c.byField = cell.Expression == "" && !c.origin
		if cell.Stated {
			c.stated = new(sinks.TypeOf(cell.Kind))
		}
	}
	return nil
}

// newBinder lets fields fill the columns that nothing else fills. restColumn may be nil.
func (t *table) newBinder(m mapped.Mapping, restColumn *rest.Column) *tabular.Binder {
	described := tabular.Table{Sink: tabular.ClickHouse, Cells: cellsOf(m), Rest: restColumn, AddsColumns: t.addsColumns}
	for i, c := range t.columns {
		source := tabular.Column{Cell: c.cell, NeedsExactName: c.field != "" || c.needsExactName}
		isRest := t.rest != nil && i == t.rest.column
		switch {
		case c.cell >= 0:
			described.Cells[c.cell].IsFromValue = c.byField
		case c.origin:
			source.Origin = c.name
		case t.matchesFields() && !isRest:
			source.Field = cmp.Or(c.field, c.name)
		}
		described.Columns = append(described.Columns, source)
	}
	return tabular.NewBinder(described)
}

func cellsOf(m mapped.Mapping) (cells []tabular.Cell) {
	for _, c := range m.Columns {
		cells = append(cells, tabular.Cell{Name: c.Name, Expression: c.Expression})
	}
	return cells
}

func (t *table) newWatch(m mapped.Mapping) *typed.Watch {
	var watched []typed.Watched
	for i, c := range t.columns {
		if c.members != nil { // the columns for a Nested come last, and do not exist in the table
			break
		}
		w := typed.Watched{Name: c.name, Class: c.kind.Class, Rules: c.rules, Rest: t.rest != nil && i == t.rest.column}
		if c.cell >= 0 {
			w.Reads = m.Columns[c.cell].Reads
		}
		watched = append(watched, w)
	}
	return typed.NewWatch(watched)
}

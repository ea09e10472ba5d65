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
)

// newTable joins a mapping with the table's columns.
func newTable(s *schema, m sinks.Mapper, settings *Settings) (*table, error) {
	t := &table{needsField: sinks.HasFields(m), writer: writer{nulls: settings.Nulls, zone: s.capabilities.zone}}
	described := mapped.Describe(m)
	t.decodes, t.addsColumns = described.Decodes(), settings.AddColumns
	t.hasChanges, t.omitsFields = described.Changes, settings.AddColumnsStated && !settings.AddColumns
	t.width, t.folded, t.splits = len(s.columns), map[string]int{}, splitsOf(s, settings)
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
	t.bindFields(names)
	t.values = make([]typed.Value, len(t.columns))
	t.watch = t.newWatch(described)
	t.timestamp = slices.IndexFunc(t.columns, func(c column) bool {
		return c.name == timestampColumn && !c.defaulted && (c.cell < 0 || c.byField)
	})
	if (described.Changes || t.decodes) && s.isReplacing() {
		t.replacing = newReplacing(t, s, described, settings)
	}
	if column := rest.Of(m); column != nil && column.TakesMisfits {
		if s.hidden != nil {
			return nil, fmt.Errorf("reading the table's keys, which mapping.rest requires: %w", s.hidden)
		}
		t.allowMisfits(s.keyColumns())
	}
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
			rules: rules, cell: -1, origin: sinks.OriginKind(d.Name) != "", field: d.madeFor(),
			defaulted: d.hasDefault(), required: d.hasDefault() && !s.capabilities.defaults,
		})
	}
	if slices.ContainsFunc(s.columns, func(d resultRow) bool { return d.Default == "EPHEMERAL" }) {
		t.list = " (" + strings.Join(quoted, ",") + ")"
	}
}

// indexOf returns the column of exactly this name, or -1.
func (t *table) indexOf(name string) int {
	return slices.IndexFunc(t.columns, func(c column) bool { return c.name == name })
}

// bindCells finds the column for each of the mapping's.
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
		c.cell, c.rules = i, cell.Rules
		c.byField = cell.Expression == "" && !c.origin
		if cell.Stated {
			c.stated = new(sinks.TypeOf(cell.Kind))
		}
	}
	return nil
}

// bindFields gives the remaining columns to the fields. It changes names.
func (t *table) bindFields(names []string) {
	for i, c := range t.columns {
		if c.cell >= 0 || c.origin || names[i] == "" || !t.matchesFields() {
			names[i] = ""
		} else {
			names[i] = cmp.Or(c.field, c.name)
		}
	}
	t.matcher = typed.NewMatcher(names)
	t.matcher.SkipAmbiguous = t.rest != nil
	for i, c := range t.columns {
		if c.field != "" {
			t.matcher.RequireExact(i)
		}
	}
}

func (t *table) newWatch(m mapped.Mapping) *typed.Watch {
	var watched []typed.Watched
	for i, c := range t.columns {
		if c.members != nil { // these come last, and are not the table's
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

package clickhouse

import (
	"cmp"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/internal/typed/infer"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/internal/tabular"
)

// columnOfCell returns the column for a cell of the mapping. Its kind is "" if neither the mapping nor
// the values determine one.
func columnOfCell(cell mapped.Column, seen infer.Values) newColumn {
	c := newColumn{name: cell.Name, values: seen}
	switch {
	case cell.Kind != colkind.Any.Name():
		c.values.Kind = cell.Kind
		c.values.Connect = false
	case cell.Rules.Unit == typed.Days:
		c.values = infer.Values{Kind: sinks.KindDate}
	case cell.Rules.Unit != "", cell.Name == timestampColumn && seen.Kind == "":
		c.values = infer.Values{Kind: sinks.KindMicros}
	}
	return c
}

// columnPlanner supplies ClickHouse's types and names to the shared survey.
type columnPlanner struct {
	*tabular.Survey[*widerType]
	mapping mapped.Mapping
	schema  *schema
	table   *table
	// widest has, for each column, the type to which it may grow, or nil.
	widest []*widerType
	// added lists the new columns that have been planned so far.
	added []newColumn
	// writer checks whether a type stores a value, and spelled is its buffer.
	writer  writer
	spelled []byte
}

func newColumnPlanner(s *schema, t *table, m sinks.Mapper) *columnPlanner {
	p := &columnPlanner{
		mapping: mapped.Describe(m), schema: s, table: t,
		widest: make([]*widerType, len(t.columns)), writer: writer{nulls: defaultNulls, lenient: true},
	}
	p.Survey = tabular.NewSurvey(t.binder, tabular.SurveyConfig[*widerType]{Widen: p.widen, KeepsApart: func(string) bool { return true }})
	keys := s.keyColumns()
	for i := range t.columns {
		if c := &t.columns[i]; c.stated == nil && !slices.Contains(keys, c.name) {
			p.widest[i] = c.widest(t.decodes)
		}
	}
	return p
}

func (p *columnPlanner) add(row *sinks.Row) {
	if p.table.place(row) != nil {
		return // the record will be refused
	}
	p.NoteCells()
	if p.table.matchesFields() {
		p.NoteFields()
	}
	p.writer.scanner.Reset()
	p.CheckColumns(p.table.values)
}

// widen is [tabular.SurveyConfig.Widen].
func (p *columnPlanner) widen(column int, planned tabular.Widening[*widerType], v *typed.Value) (*widerType, tabular.Need) {
	widest := p.widest[column]
	if widest == nil || planned.Type != nil {
		return nil, tabular.Optional
	}
	if !p.needs(&p.table.columns[column], widest.kind, v) {
		return nil, tabular.Optional
	}
	return widest, tabular.Required
}

// needs reports whether only a wider type stores a value.
func (p *columnPlanner) needs(c *column, wider *kind, v *typed.Value) bool {
	if c.kind.form == date {
		return v.Class == typed.Local || v.Class == typed.Time
	}
	stores := func(k *kind) bool {
		if k.form == scalar && !k.isFloat() { // such a type refuses what it would round
			converted := *v
			return typed.Convert(&k.Type, &c.rules, &converted) == nil
		}
		p.writer.lost = false
		spelled, err := p.writer.append(p.spelled[:0], k, &c.rules, new(*v))
		p.spelled = spelled
		return err == nil && !p.writer.lost
	}
	hasNumbers := v.IsNumber() || (v.Class == typed.JSON && c.kind.form == list)
	return hasNumbers && !stores(c.kind) && stores(wider)
}

// newColumns returns the columns to add, and the fields that cannot get one.
func (p *columnPlanner) newColumns() (columns []newColumn, unstored []string) {
	p.added = nil
	for _, cell := range p.table.lacking {
		if c := columnOfCell(p.mapping.Columns[cell], p.Cell(cell).Values); c.values.Kind != "" {
			c.field = c.name
			p.added = append(p.added, c)
		}
	}
	for a := range p.Additions(p) {
		if a.Obstacle != nil {
			unstored = append(unstored, a.Field.Name)
			continue
		}
		values := a.Field.Values
		if p.table.rest != nil { // the rest column stores the values of other types
			values.Kind = cmp.Or(values.First, values.Kind)
		}
		p.added = append(p.added, newColumn{name: a.Name, values: values, field: a.Field.Name})
	}
	return p.added, unstored
}

// NameColumn implements [tabular.Namer].
func (p *columnPlanner) NameColumn(field infer.Column, _ int) tabular.Naming {
	existing := p.schema.column(field.Name)
	return tabular.Naming{
		Name:       p.freeName(field.Name),
		Invalid:    byname.CheckName(field.Name),
		IsUnwanted: existing != nil && existing.isComputed(),
	}
}

// IsFull implements [tabular.Namer].
func (p *columnPlanner) IsFull() bool { return len(p.schema.columns)+len(p.added) >= byname.MaxColumns }

// freeName is [byname.FreeName] for a server that distinguishes upper from lower case, and for which a
// column a.b also occupies the name a.
func (p *columnPlanner) freeName(name string) string {
	var taken []string
	for _, c := range p.schema.columns {
		taken = append(taken, c.Name)
	}
	for _, c := range p.added {
		taken = append(taken, c.name)
	}
	takesName := func(other string) bool { return strings.HasPrefix(other+".", name+".") }
	for isReserved(name) || slices.ContainsFunc(taken, takesName) {
		name += "_"
	}
	return name
}

// isReserved reports whether the sink or the server gives a column of this name its own values.
func isReserved(name string) bool {
	return sinks.OriginKind(name) != "" ||
		slices.Contains([]string{timestampColumn, givenField, "_row_exists", "_block_number", "_block_offset"}, name)
}

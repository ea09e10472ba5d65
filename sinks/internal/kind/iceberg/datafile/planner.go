package datafile

import (
	"cmp"
	"maps"
	"slices"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed"
	"forebay/internal/typed/infer"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/datafile/partition"
	"forebay/sinks/internal/tabular"
)

// planner plans the schema that some rows need. The shared survey finds the missing and the narrow
// columns, and the planner adds what only Iceberg has: nested types, exact columns and field ids.
type planner struct {
	*layout
	survey *tabular.Survey[iceberg.Type]
	binder *tabular.Binder
	// known is the shaper for the existing table. It is nil if there is no table yet.
	known *shaper
	// widen contains the new types of existing columns, keyed by field ID.
	widen map[int]iceberg.Type
	// members contains the members that structs lack. inexact contains the IDs of the columns that
	// need an exact column.
	members newMembers
	inexact map[int]bool
	schemas seenSchemas
	// eventKey lists the names of each field in the events' key, for creating a table in upsert
	// mode. A field's current name comes before its names in other versions of its schema.
	eventKey [][]string
	// writes is true if at least one row is not a delete.
	writes bool
	// previews is true in a preview, where the real table may exist and have any columns.
	previews bool
}

// newPlanner returns a planner for the table of b, or for a new table if b is nil.
func (l *layout) newPlanner(b *binding, previews bool) *planner {
	p := &planner{layout: l, widen: map[int]iceberg.Type{}, schemas: newSeenSchemas(), previews: previews}
	config := tabular.SurveyConfig[iceberg.Type]{IsPreview: previews}
	if b == nil {
		p.binder = tabular.NewBinder(l.describeMapping())
	} else {
		p.known = b.newShaper()
		p.binder = p.known.binder
		p.members = newMembers{}
		p.inexact = map[int]bool{}
		p.known.inspector.found = p.members
		config.Widen = p.widerType
	}
	p.survey = tabular.NewSurvey(p.binder, config)
	return p
}

func (p *planner) add(row *sinks.Row) {
	p.noteEventKey(row)
	p.writes = p.writes || !row.Delete
	if p.place(row) != nil {
		return // the record will be refused
	}
	if p.known != nil {
		p.checkColumns()
	}
	if !p.fields || row.Delete {
		return
	}
	p.survey.NoteCells()
	p.survey.NoteFields()
	p.noteSchemas(row)
}

func (p *planner) place(row *sinks.Row) (refused error) {
	if p.known == nil {
		return p.binder.Place(nil, row)
	}
	p.known.text = p.known.text[:0]
	return p.known.place(row)
}

// checkColumns compares the values of the current row with the existing columns.
func (p *planner) checkColumns() {
	p.survey.CheckColumns(p.known.values)
	for i := range p.known.columns {
		if !p.noteOutgrown(i) { // a new member gets its type from the schema, not from a value
			p.noteDrift(i)
		}
	}
}

// widerType implements [tabular.SurveyConfig.Widen].
func (p *planner) widerType(column int, _ tabular.Widening[iceberg.Type], v *typed.Value) (iceberg.Type, tabular.Need) {
	if !p.known.tooNarrow(column, v) {
		return nil, tabular.Optional
	}
	return p.known.columns[column].wide, tabular.Required
}

// noteDrift calls admit as Write does, which makes the inspector collect new members. It also notes
// whether the column needs an exact column.
func (p *planner) noteDrift(i int) {
	c, v := p.known.columns[i], &p.known.values[i]
	if v.IsNil() || (c.members == nil && !c.usesExact) {
		return
	}
	original := *v
	if refused := p.known.admit(i, v); c.exact < 0 && c.needsExact(&original, refused) {
		p.inexact[c.field.ID] = true
	}
}

// propose returns the table that stores the rows, or nil if there is nothing to create or change.
func (p *planner) propose() (*Table, error) {
	if p.known != nil {
		return p.grownTable()
	}
	hasValues := p.survey.HasCellValue() || p.survey.HasFieldValue()
	if p.fields && !hasValues && !p.previews {
		return nil, nil
	}
	columns := p.columnsOfNewTable()
	t := new(Table)
	fields := numberedFields(columns.added, &t.LastColumnID)
	fields = p.nameNewFields(fields, nil)
	spec, err := newSpec(p.terms, fields)
	if err = cmp.Or(columns.err, err); err != nil {
		return nil, err
	}
	key, err := p.identify(fields)
	if err != nil {
		return nil, err
	}
	t.Schema = iceberg.NewSchemaWithIdentifiers(0, key, fields...)
	t.Spec = spec
	if err := partition.CheckDecimals(t.Spec, t.Schema); err != nil {
		return nil, err
	}
	return t, nil
}

func (p *planner) columnsOfNewTable() *proposal {
	columns := &proposal{planner: p}
	for i, c := range p.cells {
		columns.addNamed(c, p.survey.Cell(i).Values)
	}
	if p.SoftDelete != "" {
		columns.addFlag()
	}
	if p.fields {
		columns.addFields()
		for _, c := range p.named {
			if originOf(c.Name) == "" && !slices.Contains(columns.sources, c) && !columns.isMember(c) {
				columns.addNamed(c, infer.Values{})
			}
		}
		columns.addOrigins(sinks.TopicColumn, sinks.PartitionColumn, sinks.OffsetColumn)
		if findSource(p.named, timeColumn) != nil {
			columns.addOrigins(timeColumn)
		}
	}
	if p.appendsChanges() {
		columns.addOrigins(sinks.OpColumn)
	}
	if p.rest != nil { // the rest column is easiest to read at the end
		at, added := p.rest.Index, columns.added
		columns.added = slices.Concat(added[:at], added[at+1:], added[at:at+1])
	}
	return columns
}

func (p *planner) grownTable() (*Table, error) {
	t := *p.known.table
	fields := t.Schema.Fields()
	columns := p.columnsToAdd(fields)
	for _, w := range p.survey.Widenings() {
		p.widen[p.known.columns[w.Column].field.ID] = w.Type
	}
	maps.Copy(p.widen, p.known.grownNested(&t.LastColumnID))
	p.growForSchemas(&t.LastColumnID)
	if columns.err != nil || len(columns.added)+len(p.widen)+len(p.members) == 0 {
		return nil, columns.err
	}
	for i, f := range fields {
		if wide := p.widen[f.ID]; wide != nil {
			fields[i].Type = wide
		}
		fields[i].Type = p.withNewMembers(fields[i], &t.LastColumnID)
	}
	fields = append(fields, numberedFields(columns.added, &t.LastColumnID)...)
	fields = p.nameNewFields(fields, p.known.table)
	t.Schema = iceberg.NewSchemaWithIdentifiers(t.Schema.ID, t.Schema.IdentifierFieldIDs, fields...)
	return &t, nil
}

// columnsToAdd plans the new columns of an existing table, which has the given fields.
func (p *planner) columnsToAdd(fields []iceberg.NestedField) *proposal {
	columns := &proposal{planner: p, existing: len(fields), taken: namesOf(fields)}
	for _, f := range p.known.table.Spec.Fields() {
		columns.taken = append(columns.taken, f.Name)
	}
	for _, i := range p.known.lacking {
		columns.addNamed(p.cells[i], p.survey.Cell(i).Values)
	}
	if p.known.lacksFlag() {
		columns.addFlag()
	}
	columns.addFields()
	if p.known.lacksVersion() && p.writes {
		columns.addVersion()
	}
	if p.appendsChanges() && !p.known.marksDeletes {
		columns.addOrigins(sinks.OpColumn)
	}
	if p.known.lacksOffset() {
		columns.addOrigins(sinks.OffsetColumn)
	}
	for _, f := range fields {
		if p.inexact[f.ID] {
			columns.addExact(f)
		}
	}
	return columns
}

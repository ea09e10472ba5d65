package datafile

import (
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed"
	"forebay/internal/typed/infer"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
)

// maxSurveyedSchemas limits the number of field schemas that one plan considers. A batch with more
// schemas may need a second plan.
const maxSurveyedSchemas = 20_000

// seenSchemas collects the versions of the fields' schemas, in the order of their first records.
type seenSchemas struct {
	// outgrown contains the schemas for which an existing column must grow, keyed by the column's
	// ID.
	outgrown map[int][]*typed.Schema
	// ofCells contains the schemas of the mapping's columns, and ofFields those of the fields that
	// have no column.
	ofCells  map[int][]*typed.Schema
	ofFields []namedSchema
	noted    map[*typed.Schema]bool
}

type namedSchema struct {
	name   string
	schema *typed.Schema
}

func newSeenSchemas() seenSchemas {
	return seenSchemas{outgrown: map[int][]*typed.Schema{}, ofCells: map[int][]*typed.Schema{}, noted: map[*typed.Schema]bool{}}
}

func addSchema(to map[int][]*typed.Schema, at int, schema *typed.Schema) {
	if schema != nil && len(to[at]) < maxSurveyedSchemas && !slices.Contains(to[at], schema) {
		to[at] = append(to[at], schema)
	}
}

// noteOutgrown reports whether column i must grow for the schema of its current value, and records
// the schema if so.
func (p *planner) noteOutgrown(i int) bool {
	k := p.known
	outgrows := k.values[i].Class == typed.JSON && k.fitOf(i).outgrows
	if outgrows {
		addSchema(p.schemas.outgrown, k.columns[i].field.ID, k.schemaAt(i))
	}
	return outgrows
}

// noteSchemas collects the schemas of the cells and of the fields without a column, in the current row.
func (p *planner) noteSchemas(row *sinks.Row) {
	seen := &p.schemas
	for i := range row.Taken {
		if !p.cells[i].computed {
			addSchema(seen.ofCells, i, p.schemaOf(&row.Taken[i]))
		}
	}
	for i := range p.binder.Unmatched {
		f := &p.binder.Unmatched[i]
		if schema := p.schemaOf(f); schema != nil && !seen.noted[schema] && len(seen.noted) < maxSurveyedSchemas {
			seen.noted[schema] = true
			seen.ofFields = append(seen.ofFields, namedSchema{string(f.Name), schema})
		}
	}
}

// growForSchemas adds the types of the outgrown columns to widen.
func (p *planner) growForSchemas(last *int) {
	g := growth{p.known.table, last}
	for _, c := range p.known.columns {
		f := c.field
		if wide := p.widen[f.ID]; wide != nil {
			f.Type = wide
		}
		for _, schema := range p.schemas.outgrown[f.ID] {
			f.Type = g.typeFor(f, schema, c.from.statedType())
			p.widen[f.ID] = f.Type
		}
	}
}

// schemasOf returns, for each new column, the schemas of the fields that it will store.
func (p *planner) schemasOf(columns []infer.Column) [][]*typed.Schema {
	names, schemas := make([]string, len(columns)), make([][]*typed.Schema, len(columns))
	for i := range columns {
		names[i] = columns[i].Name
	}
	for _, f := range p.schemas.ofFields {
		if i := lookUpAny(names, append([]string{f.name}, f.schema.Aliases...), byname.LookUp); i >= 0 {
			schemas[i] = append(schemas[i], f.schema)
		}
	}
	return schemas
}

// lookUpAny calls find for each of a field's names, and returns the first match, or -1.
func lookUpAny(among, names []string, find func([]string, string) int) int {
	for _, name := range names {
		if i := find(among, name); i >= 0 {
			return i
		}
	}
	return -1
}

// nameInSettings returns the name that the settings use for a renamed field. The first records of a
// topic may still use a former name.
func (p *proposal) nameInSettings(name string, schemas []*typed.Schema) string {
	if findSource(p.named, name) != nil {
		return name
	}
	for _, schema := range schemas {
		for _, other := range append([]string{schema.Name}, schema.Aliases...) {
			isInSettings := findSource(p.named, other) != nil && originOf(other) == ""
			if isInSettings && lookUp(p.taken, other) < 0 && !p.hasField(other) {
				return other
			}
		}
	}
	return name
}

func (p *proposal) hasField(name string) bool {
	return slices.ContainsFunc(p.survey.Fields(), func(f infer.Column) bool { return f.Name == name })
}

// isMember reports whether a name in partitionBy refers to a member of a new struct.
func (p *proposal) isMember(c *source) bool {
	_, found := findField(p.added, c.Name)
	isPartitionPath := c.partitions && !c.fixed && strings.Contains(c.Name, ".")
	return found && isPartitionPath
}

// typeBySchemas returns the type that the schemas of its field give a new column. It returns nil if
// the settings or the values must decide.
func (c *source) typeBySchemas(seen infer.Values, schemas []*typed.Schema) iceberg.Type {
	if len(schemas) == 0 || c.fixed {
		return nil
	}
	t := typeOfSchemas(schemas)
	_, decimal := t.(iceberg.DecimalType)
	switch {
	case c.typ != nil && !(iceberg.DayTransform{}).CanTransform(t): // partitionBy needs a time
		return nil
	case partsOf(t) != nil, decimal:
		return t
	case seen.Kind == sinks.KindDecimal:
		return nil
	}
	return typeOfValues(seen)
}

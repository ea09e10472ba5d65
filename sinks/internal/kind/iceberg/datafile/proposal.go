package datafile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/internal/typed/infer"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/tabular"
)

// proposal collects new columns, which are all optional.
type proposal struct {
	*planner
	// existing counts the columns that the table already has.
	existing int
	added    []iceberg.NestedField
	sources  []*source
	// taken lists the names that a new column cannot have.
	taken []string
	// fieldSchemas contains the schemas of each of the survey's fields.
	fieldSchemas [][]*typed.Schema
	// err is the first reason why a column cannot be created.
	err error
}

// addNamed adds a column that the settings name. Unlike the column of a field, it may store record
// metadata such as the offset.
func (p *proposal) addNamed(c *source, seen infer.Values) {
	switch originOf(c.Name) {
	case "":
		p.addColumn(p.freeName(c.Name), c, seen, p.schemas.ofCells[slices.Index(p.cells, c)])
	case sinks.PartitionColumn:
		p.addColumn(partitionColumn, c, seen, nil)
	default:
		p.addColumn(c.Name, c, seen, nil)
	}
}

func (p *proposal) addOrigins(names ...string) {
	for _, name := range names {
		if lookUp(p.taken, name) < 0 {
			p.addNamed(p.fieldSource(name), infer.Values{Kind: sinks.OriginKind(name)})
		}
	}
}

// addFields adds the columns that the survey has planned for the fields.
func (p *proposal) addFields() {
	p.fieldSchemas = p.schemasOf(p.survey.Fields())
	for a := range p.survey.Additions(p) {
		if a.Obstacle == nil {
			p.addColumn(a.Name, p.fieldSource(a.Name), a.Field.Values, p.fieldSchemas[a.Index])
		}
	}
}

// NameColumn implements [tabular.Namer].
func (p *proposal) NameColumn(field infer.Column, index int) tabular.Naming {
	name := p.freeName(p.nameInSettings(field.Name, p.fieldSchemas[index]))
	c := p.fieldSource(name)
	partitionsNewTable := c.partitions && p.known == nil
	return tabular.Naming{Name: name, IsRequired: partitionsNewTable || c.key || c.version}
}

// IsFull implements [tabular.Namer].
func (p *proposal) IsFull() bool { return p.existing+len(p.added) >= byname.MaxColumns }

func (p *proposal) freeName(name string) string {
	return byname.FreeName(slices.Concat(p.taken, reserved(), []string{partitionColumn, timeColumn}), name)
}

// inObject reports whether a dotted name refers to a member of a field that is stored as JSON text.
func (p *proposal) inObject(name string) bool {
	outer, _, dotted := strings.Cut(name, ".")
	return dotted && slices.ContainsFunc(p.survey.Fields(), func(f infer.Column) bool { return f.Name == outer && f.Kind == colkind.JSON.Name() })
}

func (p *proposal) addColumn(name string, c *source, seen infer.Values, schemas []*typed.Schema) {
	if p.err == nil {
		p.err = p.checkTypeIsKnown(name, c, seen)
	}
	p.added = append(p.added, p.newField(name, c, seen, schemas))
	p.sources = append(p.sources, c)
	p.taken = append(p.taken, name)
}

// checkTypeIsKnown fails if the type of a new column would be a guess that could not be corrected later.
func (p *proposal) checkTypeIsKnown(name string, c *source, seen infer.Values) error {
	hasNoValue := seen.Kind == ""
	partitionsByMissingField := c.partitions && hasNoValue && !c.computed
	if partitionsByMissingField && p.inObject(c.Name) {
		return fmt.Errorf("partitionBy specifies %q, but the enclosing object is not stored as a struct; "+
			"add { name = %q, value = 'json(value).%s' } to mapping.columns, and partition by that column", c.Name, strings.ReplaceAll(c.Name, ".", "_"), strings.ReplaceAll(c.Name, ".", "?."))
	}
	if p.previews || c.fixed {
		return nil
	}
	identifies := c.key || c.version
	createsTableFromFields := p.known == nil && p.fields
	switch {
	case c.typ == nil && seen.Connect:
		return fmt.Errorf("column %q needs an explicit type, because %s. Delivery is on hold until you specify the type of each new column in types",
			name, byname.WhyUntyped)
	case identifies && c.typ == nil && hasNoValue:
		return fmt.Errorf("no record in the batch has a value for %q, which is used in key or version. "+
			"Delivery is on hold until you correct the name or specify the column's type in types", c.Name)
	case partitionsByMissingField && createsTableFromFields && originOf(name) == "":
		return fmt.Errorf("no record in the batch has a value for %q, which is used in partitionBy. "+
			"Delivery is on hold until you correct the name or specify the column's type in types", c.Name)
	}
	return nil
}

// newField gives a new column the type from its schemas, from the settings, or else from its values.
func (p *proposal) newField(name string, c *source, seen infer.Values, schemas []*typed.Schema) iceberg.NestedField {
	if t := cmp.Or(c.typeBySchemas(seen, schemas), c.typ); t != nil {
		return iceberg.NestedField{Name: name, Type: t}
	}
	isKindKnown := originOf(name) != "" || (p.isCopy && seen.Kind != sinks.KindDecimal)
	if isKindKnown {
		return iceberg.NestedField{Name: name, Type: typeOfValues(seen)}
	}
	return guessedField(name, seen)
}

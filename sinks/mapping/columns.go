package mapping

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/expr-lang/expr/vm"

	"forebay/internal/typed"
	"forebay/sinks/registry"
)

// WithSchema fetches the schema that Config.Schema names, and returns a Program that has the
// columns of that schema. If Config.Schema is set, the Program from Compile cannot map records, so
// use the returned one.
func (p *Program) WithSchema(ctx context.Context) (*Program, error) {
	s := p.config.Schema
	client, err := p.run.schemas.Client("")
	if err != nil {
		return nil, err
	}
	schema, err := client.Version(ctx, s.Subject, s.Version)
	if err != nil {
		return nil, err
	}
	fields, err := p.run.schemas.Variant(schema, false).Columns(s.Message)
	if err == nil {
		fields, err = p.selectFields(fields)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot derive columns from version %d of subject %q: %w", s.Version, s.Subject, err)
	}
	c := p.Clone()
	c.addFields(fields)
	return c, nil
}

// selectFields removes the excluded fields, and checks the names of the others.
func (p *Program) selectFields(all []*registry.Column) (fields []*registry.Column, err error) {
	exclude := p.config.Schema.Exclude
	seen := map[string]bool{}
	for _, name := range exclude { // a misspelled name would expose private data
		if !slices.ContainsFunc(all, func(f *registry.Column) bool { return f.Name == name }) {
			return nil, fmt.Errorf("schema.exclude lists %q, which is not a field of the schema", name)
		}
	}
	for _, f := range all {
		if slices.Contains(exclude, f.Name) {
			continue
		}
		switch lower := strings.ToLower(f.Name); {
		case lower != "" && strings.EqualFold(f.Name, p.config.Rest):
			return nil, fmt.Errorf("field %q has the same name as the rest column: set mapping.rest to another name", f.Name)
		case seen[lower] || lower == "":
			return nil, fmt.Errorf("the name of field %q is empty, or differs from another field's name only in case: add the field to schema.exclude", f.Name)
		default:
			seen[lower] = true
			fields = append(fields, p.applyDeclaration(f))
		}
	}
	for i, name := range p.names {
		if p.cells[i] == nil && i != p.RestColumn() && !seen[strings.ToLower(name)] {
			return nil, fmt.Errorf("column %q has no value expression, and the schema's field of that name is missing or excluded", name)
		}
	}
	if len(fields) == 0 || len(fields)+len(p.names) > MaxColumns {
		return nil, fmt.Errorf("the schema provides %d fields, but a mapping must have between 1 and %d columns", len(fields), MaxColumns)
	}
	return fields, nil
}

// applyDeclaration applies the mapping's time zone to a field, together with the type and the unit
// of the column that has the field's name.
func (p *Program) applyDeclaration(f *registry.Column) *registry.Column {
	for i, column := range p.config.Columns {
		if strings.EqualFold(column.Name, f.Name) {
			return f.With(p.declared[column.Name].kind, p.Rules(i))
		}
	}
	return f.With("", p.rules)
}

// addFields inserts the schema's fields before the columns of the source. A column of the source
// replaces the field of the same name.
func (p *Program) addFields(fields []*registry.Column) {
	names, cells := make([]string, len(fields)), make([]*vm.Program, len(fields))
	for i, f := range fields {
		names[i] = f.Name
	}
	for i, name := range p.names {
		if at := slices.IndexFunc(names, func(n string) bool { return strings.EqualFold(n, name) }); at >= 0 {
			names[at], cells[at] = name, p.cells[i]
		} else {
			names, cells = append(names, name), append(cells, p.cells[i])
		}
	}
	p.fields, p.names, p.cells = fields, names, cells
	p.reader = p.newReader()
	p.unpinned = newUnpinned(p)
}

// newReader hides the fields that are excluded, and those that an expression replaces, because
// such an expression may be there to mask the value.
func (p *Program) newReader() *registry.Reader {
	own := slices.DeleteFunc(slices.Clone(p.names[len(p.fields):]), func(name string) bool { return name == p.config.Rest })
	reader := registry.NewReader(p.fields[0], own)
	for _, name := range p.config.Schema.Exclude {
		reader.Hide(name)
	}
	for i, f := range p.fields {
		if p.cells[i] != nil {
			reader.Hide(f.Name)
		}
	}
	return reader
}

// schemaCell fills a column that is a field of the schema.
func (p *Program) schemaCell(i int, cell *typed.Value) error {
	d, err := p.schemaValue()
	if err == nil {
		*cell, err = p.fields[i].Cell(d, p.run.document)
	}
	return err
}

// schemaValue decodes the record's value, once for all columns.
func (p *Program) schemaValue() (d registry.Decoded, err error) {
	r := &p.run
	if r.value != nil {
		return *r.value, nil
	}
	if r.rec.Value == nil {
		return d, errors.New("the value is nil, so it has no fields: " + p.nilAdvice())
	}
	if d, err = r.decode(encoded{string(r.rec.Value), valuePart}, "", p.fields[0].Format()); err == nil {
		d, err = p.reader.WithDefaults(d, host{r})
	}
	switch {
	case err != nil:
		return d, err
	case d.Value == nil && p.deletesOnNil: // the usual advice would also skip tombstones
		return d, errors.New("the value is null, so it has no fields: skip such records with when = 'value == nil || decode(value) != nil'")
	}
	r.value = new(d)
	return d, nil
}

func (p *Program) nilAdvice() string {
	if p.deletesOnNil {
		return "to delete the row, compute the column from the record's key in mapping.columns, for example with 'decode(key).id'"
	}
	return "skip such records with when = 'value != nil'"
}

// document writes a decoded value as JSON.
func (r *evaluation) document(v any) ([]byte, error) {
	w := jsonWriter{run: r, spellsNaN: true}
	err := w.value(v, 0)
	return w.b, err
}

// Shape returns what the registry's schema says about a column, at every depth. It is zero for a
// column with its own value or type.
func (p *Program) Shape(column int) typed.Shape {
	if column >= len(p.fields) || p.cells[column] != nil || p.StatesType(column) {
		return typed.Shape{}
	}
	return p.fields[column].Shape()
}

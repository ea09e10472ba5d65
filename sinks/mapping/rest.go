package mapping

import (
	"fmt"
	"slices"
	"strings"

	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/internal/rest"
)

// RestColumn returns the index of the column that "rest" names, or -1.
func (p *Program) RestColumn() int {
	if p.config.Rest == "" {
		return -1
	}
	return slices.Index(p.names, p.config.Rest)
}

// addRestColumn appends the rest column to the mapping's columns, unless "columns" already lists
// it.
func addRestColumn(c *Config) {
	listed := slices.ContainsFunc(c.Columns, func(column Column) bool { return strings.EqualFold(column.Name, c.Rest) })
	readsFields := c.HasFields() || c.Schema != nil
	if c.Rest != "" && readsFields && !listed {
		c.Columns = append(c.Columns, Column{Name: c.Rest})
	}
}

// declareRest checks the rest column, and assigns its kind if the mapping does not state one.
func (c *compiler) declareRest() {
	p := c.program
	name := p.config.Rest
	if name == "" {
		return
	}
	d, listed := p.declared[name]
	switch {
	case !p.HasFields() && p.config.Schema == nil:
		c.report("rest", "requires fields, unwrap or schema")
	case sinks.OriginKind(strings.ToLower(name)) != "":
		c.report("rest", `cannot be %q, because that name is reserved for the origin of a row: choose another name, such as "_rest"`, name)
	case !listed || d.syntax != nil || d.unit != "":
		c.report("rest", "cannot be %q, because mapping.columns uses that column for something else: choose another name", name)
	case d.kind == "":
		p.declared[name] = declaration{kind: colkind.JSON.Name()}
	case d.kind != colkind.JSON.Name() && d.kind != colkind.String.Name():
		c.report("rest", `refers to column %q, whose type cannot store a JSON object: use the type "json" or "string"`, name)
	}
}

// fillRest moves the fields that no column of the mapping has accepted into the rest column.
func (f *filler) fillRest(row *sinks.Row) error { return fillRest(row, f.rest, &f.objects) }

func fillRest(row *sinks.Row, column int, objects *rest.Builder) error {
	for i := range row.Fields {
		if err := objects.Add(row.Fields[i].Name, &row.Fields[i].Value); err != nil {
			return fmt.Errorf("rest: %w", err)
		}
	}
	row.Cells[column] = objects.Take()
	return nil
}

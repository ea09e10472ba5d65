package mapping

import (
	"slices"
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/vm"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/mapping/internal/syntax"
)

// variables says what the expressions need of row, op, source and recordType.
type variables struct {
	reads map[*vm.Program]*syntax.RowReads
	all   *syntax.RowReads
	// early is true if "when" needs none of them. It can then leave out records that are no
	// events.
	early bool
	// source and bound belong to the current record.
	source typed.Value
	bound  bool
	// described is the last result of schemaOf, and members is its buffer.
	described *typed.Schema
	members   []*typed.Schema
}

// HidesDeletes tells whether a mapping gives change events, and no column has their operation.
func HidesDeletes(c *Config) bool {
	if !givesChanges(c) {
		return false
	}
	reads := syntax.NewRowReads()
	for _, column := range c.Columns {
		if tree := syntax.Parse(column.Value); tree != nil {
			ast.Walk(&tree, reads)
		} else if column.Name == sinks.OpColumn {
			return false
		}
	}
	return !reads.Identifiers["op"]
}

// analyzeExpressions also lets a column that is just row.NAME take the field as it is. So a renamed
// field keeps its type, and stays unchanged if it is.
func (u *unwrapper) analyzeExpressions() variables {
	p := u.program
	v := variables{reads: map[*vm.Program]*syntax.RowReads{}, all: syntax.NewRowReads()}
	analyze := func(program *vm.Program, tree ast.Node) {
		v.reads[program] = syntax.NewRowReads()
		if tree != nil {
			ast.Walk(&tree, v.reads[program])
			ast.Walk(&tree, v.all)
		}
	}
	analyze(p.when, syntax.Parse(p.config.When))
	used := v.all.Identifiers
	v.early = !used["row"] && !used["op"] && !used["source"] && !used["recordType"]
	analyze(p.each, syntax.Parse(p.config.Each))
	analyze(p.value, syntax.Parse(p.config.Value))
	for i, column := range p.names {
		name, renames := syntax.RowField(p.declared[column].syntax)
		if !renames {
			analyze(p.cells[i], p.declared[column].syntax)
			continue
		}
		p.short.cells[i] = func(cell *typed.Value) bool {
			*cell = typed.Value{Class: typed.Absent}
			if f := envelope.Find(p.event.fields, name); f != nil {
				*cell = f.Value
				return p.transforms == nil || p.run.transformer.HideWithin(f, cell) == nil
			}
			return true
		}
	}
	return v
}

// bind sets the variables of an event for an expression. It refuses one that would read a
// value which the event leaves out.
func (u *unwrapper) bind(program *vm.Program) (err error) {
	p := u.program
	fields := p.event.fields
	for i := range fields {
		if fields[i].Class == typed.Unchanged && u.reads[program].Has(fields[i].Name) {
			return errUnchanged(string(fields[i].Name))
		}
	}
	if u.bound {
		return nil
	}
	recordType := p.event.recordType()
	u.bound, p.env["op"], p.env["recordType"] = true, string(u.Op), recordType.Plain()
	if u.all.Identifiers["row"] {
		if p.env["row"], err = u.rowVariable(); err != nil {
			return err
		}
	}
	if u.all.Identifiers["source"] {
		p.env["source"], err = p.run.variable(&u.source)
	}
	return err
}

// rowVariable returns the fields of the event that some expression reads.
func (u *unwrapper) rowVariable() (row map[string]any, err error) {
	p := u.program
	r, fields := &p.run, p.event.fields
	row = map[string]any{}
	for i := range fields {
		if f := &fields[i]; u.all.Has(f.Name) {
			if row[string(f.Name)], err = r.variable(&f.Value); err != nil {
				return nil, err
			}
		}
	}
	if r.naming && p.event.typeName != "" {
		err = namingHost{host{r}}.Name(row, "", p.event.typeName)
	}
	if err == nil && (p.each != nil || p.transforms != nil) {
		err = r.noteOrigins(row, r.rootOrigin(u.schemaOf(fields)))
	}
	return row, err
}

// schemaOf describes an event's fields as one struct. Most events have the fields of the one before.
func (u *unwrapper) schemaOf(fields []typed.Field) *typed.Schema {
	members := u.members[:0]
	for i := range fields {
		if fields[i].Schema != nil {
			members = append(members, fields[i].Schema)
		}
	}
	if u.members = members; !slices.Equal(members, u.described.Members()) {
		u.described = typed.StructOf(slices.Clone(members))
	}
	return u.described
}

// recordType returns the name of the value's schema without its namespace, or nil.
func (e *event) recordType() typed.Value {
	if e.typeName == "" {
		return typed.Value{}
	}
	return typed.OfText(e.typeName[strings.LastIndexByte(e.typeName, '.')+1:])
}

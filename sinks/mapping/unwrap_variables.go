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

// variables describes how the expressions use row, op, source and recordType.
type variables struct {
	reads map[*vm.Program]*syntax.RowReads
	all   *syntax.RowReads
	// early is true if "when" reads none of these variables. It then runs before the event is read,
	// so it can skip records that are not events.
	early bool
	// source and bound belong to the current record.
	source typed.Value
	bound  bool
	// described is the last result of schemaOf, and members is its buffer.
	described *typed.Schema
	members   []*typed.Schema
}

// HidesDeletes reports whether a mapping produces change events, although no column stores their
// operation.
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

// analyzeExpressions finds the variables and fields that each expression reads. It also gives a
// column that is just row.NAME a shortcut that copies the field, so that a renamed field keeps its
// type, and an unchanged value remains marked as unchanged.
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
	v.early = !slices.ContainsFunc([]string{"row", "op", "source", "recordType", fieldTypeName}, func(name string) bool {
		return used[name]
	})
	analyze(p.each, syntax.Parse(p.config.Each))
	analyze(p.value, syntax.Parse(p.config.Value))
	for _, c := range p.conversions {
		analyze(c.program, c.syntax)
	}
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

// bind sets the variables of the event for an expression. It refuses the record if the expression
// would read a value that the event omits.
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
	u.bound = true
	p.env["op"] = string(u.Op)
	p.env["recordType"] = recordType.Plain()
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

// schemaOf describes an event's fields as one struct. It reuses the last result, because most
// events have the same fields as the previous one.
func (u *unwrapper) schemaOf(fields []typed.Field) *typed.Schema {
	members := u.members[:0]
	for i := range fields {
		if fields[i].Schema != nil {
			members = append(members, fields[i].Schema)
		}
	}
	u.members = members
	if !slices.Equal(members, u.described.Members()) {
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

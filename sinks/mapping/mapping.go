// Package mapping converts records into rows by evaluating the expressions in a sink's mapping. The
// "when" expression filters records, the "value" expression computes a new value, and each column
// has its own expression.
// Expressions are written in a deterministic subset of the expr language, so a record produces the
// same row on every machine and in every delivery attempt. DESIGN.md explains why, and
// docs/reference/mapping.md lists the variables and functions that an expression can use.
// Compile reports the errors that can be detected without a record: invalid syntax, unknown names,
// incompatible types and nondeterministic operations. Map reports the remaining errors, such as
// text where a number is expected, and such an error refuses only the record that caused it. Map
// never panics, regardless of the record, and the Max constants limit the time and memory that it
// spends on one record.
// Map performs no I/O. If it needs a schema that has not been fetched, it returns a [sinks.Missing]
// error, which does not refuse the record.
// A [Program] is not safe for concurrent use. Call Clone to create a separate Program for each
// goroutine.
package mapping

import (
	"cmp"
	"errors"
	"slices"

	"github.com/expr-lang/expr/vm"

	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/internal/sourcetable"
	"forebay/sinks/internal/transform"
	"forebay/sinks/mapping/internal/budget"
	"forebay/sinks/mapping/internal/notation"
	"forebay/sinks/mapping/internal/schemaset"
	"forebay/sinks/mapping/internal/syntax"
	"forebay/sinks/registry"
)

// The limits for one record. A record that exceeds one of them is refused with ErrBudget.
const (
	// MaxElements limits the list and map elements that the expressions create.
	MaxElements = budget.MaxElements
	// MaxGrowth limits the bytes of text and decoded JSON that the expressions create.
	MaxGrowth = budget.MaxGrowth
	// MaxWork limits the work of loops such as map, filter and count. Each iteration costs 1.
	// Reading a whole text or list in a loop costs 1 for every 64 bytes or for every element.
	MaxWork = budget.MaxWork
	// MaxRows limits the rows that "each" produces.
	MaxRows = 100_000
)

// MaxColumns is the largest number of columns that one mapping may have.
const MaxColumns = 10_000

// ErrBudget means that a record exceeded one of the limits. Every attempt has the same result.
var ErrBudget = budget.ErrExceeded

// Config is the source of a mapping.
type Config = sinks.Mapping

// Column is one column of a mapping.
type Column = sinks.Column

// Program is a compiled mapping. It is used by one goroutine at a time.
type Program struct {
	sourceHolder
	provenanceHolder

	config Config
	// listsColumns is true if the source had columns before the rest column was added to config.
	listsColumns bool

	names []string
	when  *vm.Program
	each  *vm.Program
	value *vm.Program
	cells []*vm.Program
	// fields are the first columns, if those come from a schema. Their cells are nil, unless the
	// source has a column of that name.
	fields []*registry.Column
	reader *registry.Reader
	// unpinned is nil unless the mapping pins a schema version.
	unpinned *unpinned
	// deletesOnNil is a copy of DeleteOnNil in the current [sinks.Rows].
	deletesOnNil bool

	// declared contains the stated kind and the rules of each column of the source, by name.
	declared map[string]declaration
	rules    sinks.Rules
	// short and filler are created for the first record, when the columns are final.
	short  *shortcuts
	filler *filler
	event  event
	item   item
	// unwrapper is created with short, if the mapping has events.
	unwrapper *unwrapper
	// transforms is nil if the mapping has none.
	transforms  *transform.Rules
	conversions []conversion
	// typedReads is created with short. It lists the columns that only read a field of a schema.
	typedReads []typedRead
	// stored contains the fields of the current row after the transforms. flat holds the values
	// that were built from such fields for the current record.
	stored []typed.Field
	flat   []byte
	// bound is true once env contains the variables of the current record.
	bound bool
	// disposable is true in a clone that maps one large record.
	disposable bool
	// single holds the row of Map.
	single sinks.Rows

	notices  *notice.Set
	changes  changeWatch
	identity identityBuffers

	env map[string]any
	vm  vm.VM
	run evaluation
}

var _ sinks.Mapper = (*Program)(nil)

// sourceHolder gives the embedded field an unexported name.
type sourceHolder = sourcetable.Holder

// Compile checks and compiles all expressions. The error has one line for each problem, and names
// the expression.
func Compile(c Config) (*Program, error) {
	s, invalid := schemaset.New(&c)
	p, err := compileWith(c, s)
	if invalid != nil {
		return nil, errors.Join(invalid, err)
	}
	return p, err
}

// Clone returns an independent Program of the same source, for another goroutine.
func (p *Program) Clone() *Program {
	c, err := compileWith(p.config, p.run.schemas)
	if err != nil { // cannot happen: the same source has compiled before
		panic("mapping: failed to recompile a source that compiled before: " + err.Error())
	}
	c.notices = p.notices
	c.run.notices = p.notices
	c.listsColumns = p.listsColumns
	if p.fields != nil {
		c.addFields(p.fields)
	}
	return c
}

// SplitsRecords reports whether the mapping sets "each".
func (p *Program) SplitsRecords() bool { return p.config.Each != "" }

// Cloner returns a function that copies a mapper for another goroutine. It returns nil unless the
// mapper is a Program.
func Cloner(m sinks.Mapper) func() sinks.Mapper {
	p, ok := m.(*Program)
	if !ok {
		return nil
	}
	return func() sinks.Mapper { return p.Clone() }
}

// Warnings describes the parts of the mapping that compile, but are probably mistakes.
func (p *Program) Warnings() []string {
	warnings := slices.Concat(p.run.findings.Warnings, rawValueWarnings(&p.config), p.run.schemas.ListWarnings())
	if p.run.findings.YearlessLayout {
		warnings = append(warnings, notation.YearAdvice)
	}
	return warnings
}

// Columns names the columns, in order.
func (p *Program) Columns() []string { return p.names }

// Kinds returns the static type of each column: "int", "float", "string", "bool", "bytes" or
// "json". It is "any" if the type depends on the record. A column's "type" and the columns of a
// schema give further kinds: see [sinks.ParseType] and [registry.Column].
func (p *Program) Kinds() []string {
	kinds := make([]string, len(p.cells))
	for i, c := range p.cells {
		kinds[i] = kind(c)
		if c == nil && i < len(p.fields) {
			kinds[i] = p.fields[i].Kind
		} else if kinds[i] == "list" || kinds[i] == "map" {
			kinds[i] = colkind.JSON.Name()
		}
		kinds[i] = cmp.Or(p.declared[p.names[i]].kind, kinds[i])
	}
	return kinds
}

// Fractional reports for each column whether its expression is known to return floats that are not
// rounded.
func (p *Program) Fractional() []bool {
	fractional := make([]bool, len(p.cells))
	for i, c := range p.cells {
		fractional[i] = kind(c) == "float" && !syntax.IsRounded(c.Node())
	}
	return fractional
}

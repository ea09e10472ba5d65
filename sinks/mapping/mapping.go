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
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/types"
	"github.com/expr-lang/expr/vm"

	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/transform"
	"forebay/sinks/mapping/internal/budget"
	"forebay/sinks/mapping/internal/guard"
	"forebay/sinks/mapping/internal/notation"
	"forebay/sinks/mapping/internal/schemaset"
	"forebay/sinks/mapping/internal/syntax"
	"forebay/sinks/registry"
)

// Bounds for one record. A record that exceeds one is refused with ErrBudget.
const (
	// MaxElements bounds the list and map elements that the expressions make.
	MaxElements = budget.MaxElements
	// MaxGrowth bounds the bytes of text and decoded JSON that they make.
	MaxGrowth = budget.MaxGrowth
	// MaxWork bounds the work of loops such as map, filter and count. Each turn costs 1. Reading a
	// whole text or list in a loop costs 1 for every 64 bytes or for every element.
	MaxWork = budget.MaxWork
	// MaxRows bounds the rows that "each" makes.
	MaxRows = 100_000
)

// MaxColumns is the largest number of columns that one mapping may have.
const MaxColumns = 10_000

// ErrBudget means that a record exceeded one of the bounds. Every attempt gives the same result.
var ErrBudget = budget.ErrExceeded

// Config is the source of a mapping.
type Config = sinks.Mapping

// Column is one column of a mapping.
type Column = sinks.Column

// Program is a compiled mapping. It is used by one goroutine at a time.
type Program struct {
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
	// unpinned is nil without a schema. deletesOnNil is that of the current [sinks.Rows].
	unpinned     *unpinned
	deletesOnNil bool

	// declared has the stated kind and the rules of each column of the source, by name.
	declared map[string]declaration
	rules    sinks.Rules
	// short and filler are made for the first record, when the columns are final.
	short  *shortcuts
	filler *filler
	event  event
	item   item
	// unwrapper is made with short, if the mapping has events.
	unwrapper *unwrapper
	// transforms is nil if the mapping has none.
	transforms *transform.Rules
	// typedReads is made with short. It lists the columns that only read a field of a schema.
	typedReads []typedRead
	// stored has the fields of the current row after the transforms, and flat the values that were
	// built from such fields for the current record.
	stored []typed.Field
	flat   []byte
	// bound is true once env has the variables of the current record.
	bound bool
	// disposable is true in a clone that maps one large record.
	disposable bool
	// single holds the row of Map.
	single sinks.Rows

	notices *notice.Set
	changes changeWatch

	env map[string]any
	vm  vm.VM
	run evaluation
}

var _ sinks.Mapper = (*Program)(nil)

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

func compileWith(c Config, s *schemaset.Set) (*Program, error) {
	c.Columns = slices.Clone(c.Columns)
	listsColumns := len(c.Columns) > 0
	addRestColumn(&c)
	if len(c.Columns) > MaxColumns {
		return nil, &sinks.SettingError{Key: "columns", Err: fmt.Errorf("has %d columns, but a mapping may have at most %d", len(c.Columns), MaxColumns)}
	}
	p := &Program{config: c, listsColumns: listsColumns, env: make(map[string]any, 8), notices: new(notice.Set)}
	p.vm.MemoryBudget = MaxElements
	p.run.findings = guard.NewFindings()
	p.run.schemas = s
	p.run.naming, p.run.notices = wantsNames(&c), p.notices
	var errs []error
	bad := func(key, format string, args ...any) {
		errs = append(errs, &sinks.SettingError{Key: key, Err: fmt.Errorf(format, args...)})
	}
	one := func(key, what, source string, opts ...expr.Option) *vm.Program {
		if source == "" {
			return nil
		}
		prog, err := p.compile(source, c.Each != "" && key != "when" && key != "each", opts...)
		if err != nil {
			bad(key, "%s%w", what, err)
		}
		return prog
	}
	errs = append(errs, p.declare()...)
	p.when = one("when", "", c.When, expr.AsBool())
	if p.each = one("each", "", c.Each); kind(p.each) != "list" && kind(p.each) != "any" {
		bad("each", "returns %s, but must return a list, such as json(value).items", kind(p.each))
	}
	if p.value = one("value", "", c.Value); p.value != nil && !fits(p.value, reflect.String, reflect.Slice) {
		bad("value", "returns %s, but must return text; use string(…) or toJSON(…)", kind(p.value))
	}
	for i, col := range c.Columns {
		key, what := fmt.Sprintf("columns[%d]", i), fmt.Sprintf("column %q: ", col.Name)
		switch {
		case col.Name == "":
			bad(key, "column %d has no name", i+1)
		case slices.ContainsFunc(p.names, func(n string) bool { return strings.EqualFold(n, col.Name) }):
			bad(key, "column %q is defined twice (column names are case-insensitive)", col.Name)
		case strings.TrimSpace(col.Value) == "" && !c.HasFields() && c.Schema == nil:
			bad(key, `column %q has no expression: set its value, or set fields = "json"`, col.Name)
		}
		p.names, p.cells = append(p.names, col.Name), append(p.cells, one(key, what, col.Value))
	}
	if c.When == "" && c.Value == "" && c.Each == "" && len(c.Columns) == 0 && c.Schema == nil && !c.HasFields() && !c.Transforms() {
		errs = append(errs, errors.New("is empty: set fields, when, value, columns or a transform such as exclude"))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	if p.run.findings.Variables["recordType"] || p.run.naming || c.Schema != nil { // a pinned schema accepts only one type
		s.ReadsType.Store(true)
	}
	return p, nil
}

// Clone returns an independent Program of the same source, for another goroutine.
func (p *Program) Clone() *Program {
	c, err := compileWith(p.config, p.run.schemas)
	if err != nil { // cannot happen: the same source has compiled before
		panic("mapping: failed to recompile a source that compiled before: " + err.Error())
	}
	c.notices, c.run.notices, c.listsColumns = p.notices, p.notices, p.listsColumns
	if p.fields != nil {
		c.addFields(p.fields)
	}
	return c
}

// SplitsRecords reports whether the mapping has each.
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

// Warnings lists what compiles, but is probably a mistake.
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
			kinds[i] = "json"
		}
		kinds[i] = cmp.Or(p.declared[p.names[i]].kind, kinds[i])
	}
	return kinds
}

// Fractional tells for each column whether its expression is known to give floats that are not
// rounded.
func (p *Program) Fractional() []bool {
	fractional := make([]bool, len(p.cells))
	for i, c := range p.cells {
		fractional[i] = kind(c) == "float" && !syntax.IsRounded(c.Node())
	}
	return fractional
}

// compile compiles one expression. perItem is true if it runs for each element of "each".
func (p *Program) compile(source string, perItem bool, opts ...expr.Option) (*vm.Program, error) {
	declared, err := syntax.CheckSize(source)
	if err != nil {
		return nil, err
	}
	source = guard.RenameTextFinds(source)
	// A mapping written for an earlier version may declare variables with these names.
	functions := slices.DeleteFunc(p.run.functions(), func(f function) bool {
		addedLater := slices.Contains([]string{"scaled", "csv", "connectDecimal", "substring", "parseNumber", "sha256", "replaceRegex"}, f.name) || schemaset.IsFunction(f.name)
		return declared[f.name] && addedLater
	})
	names := environment()
	if perItem {
		names["item"], names["index"] = types.Any, types.Int
	}
	if p.config.HasEvents() {
		names["row"], names["op"], names["recordType"] = types.Any, types.String, types.Any
	}
	if p.config.Unwrap != "" {
		names["source"] = types.Any
	}
	for _, name := range []string{"receiver", "item", "index", "row", "op", "source", "recordType"} {
		if declared[name] { // and with these
			delete(names, name)
		}
	}
	g := guard.New(guard.Scope{
		Variables:       names,
		Functions:       functionNames(functions),
		NumberFunctions: functionNames(p.run.numberFunctions()),
		Schemas:         p.run.schemas,
		PassNils:        p.run.passNils,
	}, &p.run.findings)
	opts = append(opts, expr.Env(names), expr.MaxNodes(syntax.MaxNodes))
	for _, f := range functions {
		opts = append(opts, f.option())
	}
	guarded := append(slices.Clone(opts), expr.Patch(g))
	if perItem { // the expression is the body of a loop
		guarded = append(guarded, expr.Patch(guard.Meter{}))
	}
	prog, err := expr.Compile(source, guarded...)
	if refused := g.Err(); refused != nil {
		return nil, oneLine(refused)
	}
	// When a patcher is set, expr ignores errors in the arguments of a call whose type it already
	// knows. So the source must also compile without the guard.
	if _, plain := expr.Compile(source, append(opts, expr.Optimize(false))...); plain != nil {
		err = plain
	}
	if err != nil && p.each == nil && g.StrayItem && !declared["item"] {
		return nil, fmt.Errorf("%w: item is available only in value and columns, and only when each is set; to skip items, use filter(list, …) in each", oneLine(err))
	}
	if err != nil && g.ForeignNil != "" && !declared[g.ForeignNil] {
		return nil, fmt.Errorf("%w: write nil instead of %s", oneLine(err), g.ForeignNil)
	}
	if err != nil {
		return nil, oneLine(err)
	}
	if name, args := syntax.CallOf(prog.Node()); name == "parseTime" && len(args) == 2 {
		if layout, ok := args[1].(*ast.StringNode); ok && !notation.HasYear(layout.Value) && notation.HasDay(layout.Value) {
			return nil, errors.New(notation.YearAdvice)
		}
	}
	return prog, nil
}

// environment declares the names that a record fills.
func environment() types.Map {
	return types.Map{
		"topic": types.String, "partition": types.Int, "offset": types.Int, "timestamp": types.Int,
		"key": types.Any, "value": types.Any, "headers": types.TypeOf([]any{}), "receiver": types.String,
	}
}

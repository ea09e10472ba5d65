package mapping

import (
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
	"forebay/sinks"
	"forebay/sinks/mapping/internal/guard"
	"forebay/sinks/mapping/internal/notation"
	"forebay/sinks/mapping/internal/schemaset"
	"forebay/sinks/mapping/internal/syntax"
)

// compiler builds a Program from its settings. It continues after an error, so that the operator
// sees all problems at once.
type compiler struct {
	program *Program
	errs    []error
	// hasField is true for the expressions of "convert", which are compiled last.
	hasField bool
}

// compileWith compiles a mapping that decodes with the given schemas.
func compileWith(config Config, schemas *schemaset.Set) (*Program, error) {
	config.Columns = slices.Clone(config.Columns)
	listsColumns := len(config.Columns) > 0
	addRestColumn(&config)
	if len(config.Columns) > MaxColumns {
		err := fmt.Errorf("has %d columns, but a mapping may have at most %d", len(config.Columns), MaxColumns)
		return nil, &sinks.SettingError{Key: "columns", Err: err}
	}
	p := &Program{
		config:       config,
		listsColumns: listsColumns,
		env:          make(map[string]any, 8),
		notices:      new(notice.Set),
	}
	p.vm.MemoryBudget = MaxElements
	p.run.findings = guard.NewFindings()
	p.run.schemas = schemas
	p.run.naming = wantsNames(&config)
	p.run.notices = p.notices
	p.run.event = &p.event

	c := compiler{program: p}
	c.declare()
	c.compileRecordExpressions()
	c.compileColumns()
	c.compileConversions()
	if isEmpty(&config) {
		c.errs = append(c.errs, errors.New("is empty: set fields, when, value, columns or a transform such as exclude"))
	}
	if err := errors.Join(c.errs...); err != nil {
		return nil, err
	}
	// A pinned schema counts as reading the type, because it accepts only one type.
	if p.run.findings.Variables["recordType"] || p.run.naming || config.Schema != nil {
		schemas.ReadsType.Store(true)
	}
	return p, nil
}

// isEmpty reports whether a mapping would do nothing.
func isEmpty(c *Config) bool {
	hasExpression := c.When != "" || c.Value != "" || c.Each != ""
	hasColumns := len(c.Columns) > 0 || c.Schema != nil || c.HasFields()
	return !hasExpression && !hasColumns && !c.Transforms()
}

// report records a problem with a setting. It is a [setting.Report].
func (c *compiler) report(key, format string, args ...any) {
	c.errs = append(c.errs, &sinks.SettingError{Key: key, Err: fmt.Errorf(format, args...)})
}

// compileRecordExpressions compiles "when", "each" and "value".
func (c *compiler) compileRecordExpressions() {
	p := c.program
	p.when = c.compileSetting("when", "", p.config.When, expr.AsBool())
	p.each = c.compileSetting("each", "", p.config.Each)
	if kind(p.each) != "list" && kind(p.each) != "any" {
		c.report("each", "returns %s, but must return a list, such as json(value).items", kind(p.each))
	}
	p.value = c.compileSetting("value", "", p.config.Value)
	if p.value != nil && !fits(p.value, reflect.String, reflect.Slice) {
		c.report("value", "returns %s, but must return text; use string(…) or toJSON(…)", kind(p.value))
	}
}

func (c *compiler) compileColumns() {
	p := c.program
	needsExpressions := !p.config.HasFields() && p.config.Schema == nil
	for i, column := range p.config.Columns {
		key := fmt.Sprintf("columns[%d]", i)
		switch {
		case column.Name == "":
			c.report(key, "column %d has no name", i+1)
		case slices.ContainsFunc(p.names, func(n string) bool { return strings.EqualFold(n, column.Name) }):
			c.report(key, "column %q is defined twice (column names are case-insensitive)", column.Name)
		case needsExpressions && strings.TrimSpace(column.Value) == "":
			c.report(key, `column %q has no expression: set its value, or set fields = "json"`, column.Name)
		}
		p.names = append(p.names, column.Name)
		p.cells = append(p.cells, c.compileSetting(key, fmt.Sprintf("column %q: ", column.Name), column.Value))
	}
}

// compileSetting compiles the expression of a setting. It returns nil if the source is empty or
// invalid, and reports an error with the given prefix.
func (c *compiler) compileSetting(key, prefix, source string, opts ...expr.Option) *vm.Program {
	if source == "" {
		return nil
	}
	perItem := c.program.config.Each != "" && key != "when" && key != "each"
	compiled, err := c.compile(source, perItem, opts...)
	if err != nil {
		c.report(key, "%s%w", prefix, err)
	}
	return compiled
}

// compile compiles one expression. perItem is true if it runs for each element of "each".
func (c *compiler) compile(source string, perItem bool, opts ...expr.Option) (*vm.Program, error) {
	declared, err := syntax.CheckSize(source)
	if err != nil {
		return nil, err
	}
	source = guard.RenameTextFinds(source)
	run := &c.program.run
	functions := c.functionsInScope(declared)
	variables := c.variablesInScope(declared, perItem)
	g := guard.New(guard.Scope{
		Variables:       variables,
		Declared:        declared,
		Functions:       functionNames(functions),
		NumberFunctions: functionNames(numberLibrary{run}.functions()),
		Schemas:         run.schemas,
		PassNils:        run.passNils,
	}, &run.findings)
	opts = append(opts, expr.Env(variables), expr.MaxNodes(syntax.MaxNodes))
	for _, f := range functions {
		opts = append(opts, f.option())
	}
	for name := range declared {
		if !guard.Allowed(name) { // a builtin that expr adds must not break a mapping that has this variable
			opts = append(opts, expr.DisableBuiltin(name))
		}
	}
	guarded := append(slices.Clone(opts), expr.Patch(g))
	if perItem { // the expression is the body of a loop
		guarded = append(guarded, expr.Patch(guard.Meter{}))
	}
	compiled, err := expr.Compile(source, guarded...)
	if refused := g.Err(); refused != nil {
		return nil, oneLine(refused)
	}
	// When a patcher is set, expr ignores errors in the arguments of a call whose type it already
	// knows. The source must therefore also compile without the guard.
	if _, unguarded := expr.Compile(source, append(opts, expr.Optimize(false))...); unguarded != nil {
		err = unguarded
	}
	if err != nil {
		return nil, c.addHint(oneLine(err), g, declared)
	}
	if returnsYearZero(compiled.Node()) {
		return nil, errors.New(notation.YearAdvice)
	}
	return compiled, nil
}

// functionsInScope returns the functions that an expression may call. A mapping for an earlier
// version may declare a variable with the name of a newer function, which is then hidden.
func (c *compiler) functionsInScope(declared map[string]bool) []function {
	newer := []string{"scaled", "csv", "connectDecimal", "substring", "parseNumber", "sha256", "replaceRegex", fieldTypeName, "refuse"}
	return slices.DeleteFunc(c.program.run.functions(), func(f function) bool {
		lacksRow := f.name == fieldTypeName && !c.program.config.HasEvents()
		return lacksRow || (declared[f.name] && (slices.Contains(newer, f.name) || schemaset.IsFunction(f.name)))
	})
}

// variablesInScope returns the variables that an expression may read. As with functions, a newer
// variable is hidden if the expression declares its name.
func (c *compiler) variablesInScope(declared map[string]bool, perItem bool) types.Map {
	config := &c.program.config
	variables := types.Map{
		"topic":     types.String,
		"partition": types.Int,
		"offset":    types.Int,
		"timestamp": types.Int,
		"key":       types.Any,
		"value":     types.Any,
		"headers":   types.TypeOf([]any{}),
		"receiver":  types.String,
	}
	if perItem {
		variables["item"] = types.Any
		variables["index"] = types.Int
	}
	if c.hasField {
		variables["field"] = types.Any
	}
	if config.HasEvents() {
		variables["row"] = types.Any
		variables["op"] = types.String
		variables["recordType"] = types.Any
	}
	if config.Unwrap != "" {
		variables["source"] = types.Any
	}
	for _, newer := range []string{"receiver", "item", "index", "row", "op", "source", "recordType"} {
		if declared[newer] {
			delete(variables, newer)
		}
	}
	return variables
}

// addHint adds advice to a compile error if the guard has seen its likely cause.
func (c *compiler) addHint(err error, g *guard.Guard, declared map[string]bool) error {
	if c.program.each == nil && g.StrayItem && !declared["item"] {
		return fmt.Errorf("%w: item is available only in value and columns, and only when each is set; "+
			"to skip items, use filter(list, …) in each", err)
	}
	if g.ForeignNil != "" && !declared[g.ForeignNil] {
		return fmt.Errorf("%w: write nil instead of %s", err, g.ForeignNil)
	}
	return err
}

// returnsYearZero reports whether a whole expression is a call of parseTime whose layout has a day
// but no year.
func returnsYearZero(n ast.Node) bool {
	name, args := syntax.CallOf(n)
	if name != "parseTime" || len(args) != 2 {
		return false
	}
	layout, ok := args[1].(*ast.StringNode)
	return ok && !notation.HasYear(layout.Value) && notation.HasDay(layout.Value)
}

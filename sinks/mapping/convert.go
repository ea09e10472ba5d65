package mapping

import (
	"fmt"
	"slices"

	"github.com/expr-lang/expr/vm"

	"forebay/internal/base/setting"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/mapping/internal/syntax"
)

// conversion is an entry of "convert". It replaces the value of a field, but unlike a column, it
// adds nothing to a row that lacks the field.
type conversion struct {
	declaration
	name    string
	program *vm.Program
	// typ, rules and schema describe the declared kind.
	typ    typed.Type
	rules  typed.Rules
	schema *typed.Schema
}

func (c *compiler) compileConversions() {
	p := c.program
	if len(p.config.Convert) > 0 && !p.config.HasFields() {
		c.report("convert", "requires fields or unwrap")
		return
	}
	c.hasField = true
	for i, entry := range p.config.Convert {
		key := fmt.Sprintf("convert[%d]", i)
		switch {
		case entry.Name == "" || entry.Value == "" || entry.Type == "":
			c.report(key, "requires name, value and type")
		case slices.ContainsFunc(p.conversions, func(earlier conversion) bool { return earlier.name == entry.Name }):
			c.report(key, "field %q is converted twice", entry.Name)
		default:
			d := declareColumn(entry, true, setting.Report(c.report).Under(key))
			rules := p.rules
			rules.Unit, rules.Strict = d.unit, !syntax.GivesDocument(d.syntax)
			p.conversions = append(p.conversions, conversion{
				declaration: d, name: entry.Name, program: c.compileSetting(key, fmt.Sprintf("field %q: ", entry.Name), entry.Value),
				typ: sinks.TypeOf(d.kind), rules: rules, schema: typed.NewSchema(typed.Shape{Name: entry.Name, Kind: d.kind}),
			})
		}
	}
}

// convertFields changes the results of the other transforms in place.
func (p *Program) convertFields(fields []typed.Field) error {
	for i := range p.conversions {
		c := &p.conversions[i]
		f := envelope.Find(fields, c.name)
		if f == nil || f.Class == typed.Absent || f.Class == typed.Unchanged {
			continue
		}
		if f.Masked || f.Hashed {
			return fmt.Errorf("convert %q: the field is also masked or hashed: remove one of the rules", c.name)
		}
		v, err := p.converted(c, &f.Value)
		if err != nil {
			return fmt.Errorf("convert %q: %w", c.name, err)
		}
		f.Value, f.Kind, f.Schema = v, c.kind, c.schema
	}
	return nil
}

func (p *Program) converted(c *conversion, from *typed.Value) (v typed.Value, err error) {
	if p.env["field"], err = p.run.variable(from); err != nil {
		return v, err
	}
	result, err := p.interpret(c.program)
	if err == nil {
		v, err = p.run.cell(result)
	}
	if err != nil {
		return v, p.run.reason(err)
	}
	if !v.IsNil() {
		err = typed.Convert(&c.typ, &c.rules, &v)
	}
	return v, err
}

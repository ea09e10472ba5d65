package mapping

import (
	"fmt"

	"github.com/expr-lang/expr/ast"

	"forebay/internal/base/setting"
	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/internal/dialect"
	"forebay/sinks/mapping/internal/syntax"
	"forebay/sinks/partition"
)

// declaration is what an entry of "columns" states.
type declaration struct {
	kind string
	unit sinks.Unit
	// syntax is the expression as it is written, or nil.
	syntax ast.Node
}

// declare checks and applies the settings that are not expressions.
func (c *compiler) declare() {
	p := c.program
	config := &p.config
	report := setting.Report(c.report)
	checkModes(config, report)
	checkUnwrap(config, report)
	c.declareTransforms()
	checkConventions(config, report)
	p.rules.Strict = config.HasFields()
	*typed.TextRulesOf(&p.rules) = typed.TextRules{JSON: typed.JSONText(config.JSONText), DropsOffsets: config.TimeOffsets != ""}
	if config.TimeZone != "" {
		var err error
		if p.rules.Zone, err = partition.Zone(config.TimeZone); err != nil {
			report("timeZone", "%v", err)
		}
	}
	p.run.rules = p.rules
	p.run.keepsSpelling = config.HasFields() || config.Fractions != ""
	p.run.hidden = newHiddenPaths(config)
	p.run.passNils = config.HasFields() || config.Nils == "pass"
	p.declared = map[string]declaration{}
	for i, column := range config.Columns {
		p.declared[column.Name] = declareColumn(column, config.HasFields(), report.Under(fmt.Sprintf("columns[%d]", i)))
	}
	c.declareRest()
}

// checkModes checks the settings that determine where the columns come from.
func checkModes(c *Config, report setting.Report) {
	if c.Fields != "" {
		setting.OneOf(report, "fields", c.Fields, sinks.FieldsJSON, sinks.FieldsRegistry, sinks.FieldsAvro, sinks.FieldsProtobuf)
	}
	if c.Fields != "" && c.Schema != nil {
		report("fields", "cannot be combined with schema, because both define the columns: remove one of them")
	}
	if c.AcceptUndecoded && !c.HasFields() {
		report("acceptUndecoded", `has no effect without fields: remove it`)
	}
	dialect.Check(c, report)
	if c.Nils != "" && c.Nils != "pass" {
		report("nils", `must be "pass" or omitted, not %q`, c.Nils)
	}
	if c.Each != "" && givesChanges(c) {
		report("each", "cannot be combined with unwrap = %q, because a change event represents exactly one row", c.Unwrap)
	}
}

// checkConventions checks the settings with which a sink can match the rows of another writer.
func checkConventions(c *Config, report setting.Report) {
	check := func(key, value string, allowed ...string) {
		if value != "" {
			setting.OneOf(report, key, value, allowed...)
		}
	}
	check("timeOffsets", c.TimeOffsets, "drop")
	check("fractions", c.Fractions, "keep")
	check("jsonText", c.JSONText, string(typed.TextIsDocument), string(typed.TextIsString))
	check("recordKey", c.RecordKey, keyOverrides, keyIsIgnored)
	if c.JSONText != "" && !c.HasFields() {
		report("jsonText", "has no effect without fields or unwrap, because text for a JSON column is then always the document: remove it")
	}
	if c.RecordKey != "" && !c.HasEvents() {
		report("recordKey", "has no effect without unwrap, or fields that are decoded with a schema: remove it")
	}
}

func declareColumn(column Column, hasFields bool, report setting.Report) declaration {
	d := declaration{unit: column.Unit, syntax: syntax.Parse(column.Value)}
	if column.Type != "" {
		var err error
		if d.kind, err = sinks.ParseType(column.Type); err != nil {
			d.kind = ""
			report("type", "%v", err)
		}
	} else if column.Value == "" {
		d.kind = sinks.OriginKind(column.Name)
	}
	if d.unit != "" {
		setting.OneOf(report, "unit", d.unit, typed.Seconds, typed.Millis, typed.Micros, typed.Nanos, typed.Days)
	}
	switch millis := syntax.GivesMillis(d.syntax); {
	case d.unit != "" && !mayBeTime(d.kind):
		report("unit", `has no effect with the type %q: use a date or time type, such as "timestamp"`, column.Type)
	case millis && d.unit != "" && d.unit != typed.Millis:
		report("unit", "is %q, but the column's expression returns milliseconds: remove unit", d.unit)
	case millis && hasFields && mayBeTime(d.kind):
		d.unit = typed.Millis
	}
	return d
}

func mayBeTime(kind string) bool {
	element := colkind.InnermostOf(kind)
	return element == "" || colkind.Of(element).IsTime()
}

// Rules implements [sinks.RowsMapper].
func (p *Program) Rules(column int) sinks.Rules {
	rules := p.rules
	if column >= 0 {
		d := p.declared[p.names[column]]
		isSchemaField := column < len(p.fields) && p.cells[column] == nil
		wasJSON := isSchemaField && p.fields[column].WasJSON()
		rules.Unit = d.unit
		rules.Strict = wasJSON || (rules.Strict && !syntax.GivesDocument(d.syntax))
	}
	return rules
}

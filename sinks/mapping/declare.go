package mapping

import (
	"fmt"

	"forebay/sinks"
	"forebay/sinks/partition"
)

// declaration is what an entry of "columns" states beside its expression.
type declaration struct {
	kind string
	unit sinks.Unit
}

// declare reads the keys of the mapping that are no expressions.
func (p *Program) declare() (errs []error) {
	check := func(key string, err error) {
		if err != nil {
			errs = append(errs, &sinks.SettingError{Key: key, Err: err})
		}
	}
	var err error
	c := &p.config
	p.declared, p.rules.Strict = map[string]declaration{}, c.HasFields()
	if c.TimeZone != "" {
		p.rules.Zone, err = partition.Zone(c.TimeZone)
		check("timeZone", err)
	}
	for i, column := range c.Columns {
		d := declaration{unit: column.Unit}
		if column.Type != "" {
			d.kind, err = sinks.ParseType(column.Type)
			check(fmt.Sprintf("columns[%d].type", i), err)
		} else if column.Value == "" {
			d.kind = sinks.OriginKind(column.Name)
		}
		p.declared[column.Name] = d
	}
	return errs
}

// Rules implements [sinks.RowsMapper].
func (p *Program) Rules(column int) sinks.Rules {
	rules := p.rules
	if column >= 0 {
		rules.Unit = p.declared[p.names[column]].unit
	}
	return rules
}

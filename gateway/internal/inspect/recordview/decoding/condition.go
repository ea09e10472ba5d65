package decoding

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// Condition selects records with an expression. It runs the expression as the "when" of a mapping,
// so the same functions, guards and budgets apply.
type Condition struct {
	catalog    *Catalog
	expression string
	// readsEvent is true if the expression uses a variable such as row, which requires decoding.
	readsEvent bool
	programs   map[programID]compiled
	rows       sinks.Rows
}

// programID identifies one way to read the fields of a topic's records.
type programID struct {
	from           *source
	fields, unwrap string
}

type compiled struct {
	program *mapping.Program
	err     error
}

// NewCondition returns an error if the expression is invalid for every topic.
func (c *Catalog) NewCondition(expression string) (*Condition, error) {
	m := sinks.Mapping{When: expression, Registries: c.registries}
	if len(c.registries) > 0 && m.Decodes() {
		m.Registry = slices.Min(slices.Collect(maps.Keys(c.registries)))
	} else {
		m.Registries = nil
	}
	_, err := mapping.Compile(m)
	readsEvent := err != nil
	if readsEvent {
		m.Unwrap = "debezium" // which defines all variables
		_, err = mapping.Compile(m)
	}
	if err != nil {
		return nil, withoutSetting(err)
	}
	return &Condition{
		catalog: c, expression: expression, readsEvent: readsEvent,
		programs: map[programID]compiled{}, rows: sinks.Rows{ColumnsOnly: true, StoresNil: true},
	}, nil
}

// withoutSetting removes the name of the mapping's key from an error, because no one has set that key.
func withoutSetting(err error) error {
	if ofSetting, ok := errors.AsType[*sinks.SettingError](err); ok {
		return ofSetting.Err
	}
	return err
}

// Matches reports whether the expression is true for a record. An error explains why the expression
// cannot be evaluated.
func (c *Condition) Matches(ctx context.Context, rec *record.Record) (bool, error) {
	from := c.catalog.sourceOf(rec)
	switch m := from.mapping; {
	case !c.readsEvent:
		return c.evaluate(ctx, programID{from: from}, rec)
	case m != nil && m.HasEvents():
		return c.evaluate(ctx, programID{from: from, fields: m.Fields, unwrap: m.Unwrap}, rec)
	case hasSchemaID(rec, Value) && from.client == nil:
		return false, from.errNoClient()
	case hasSchemaID(rec, Value), rec.Value == nil && from.client != nil:
		return c.evaluate(ctx, programID{from: from, fields: sinks.FieldsRegistry}, rec)
	}
	// The flattened form accepts every JSON object except a complete change event.
	matches, err := c.evaluate(ctx, programID{from: from, unwrap: "debezium-flat"}, rec)
	if err == nil {
		return matches, nil
	}
	if matches, notChange := c.evaluate(ctx, programID{from: from, unwrap: "debezium"}, rec); notChange == nil && rec.Value != nil {
		return matches, nil
	}
	return false, err
}

func (c *Condition) evaluate(ctx context.Context, id programID, rec *record.Record) (bool, error) {
	p, isCompiled := c.programs[id]
	if !isCompiled {
		p.program, p.err = mapping.Compile(c.mappingOf(id))
		c.programs[id] = p
	}
	if p.err != nil {
		return false, withoutSetting(p.err)
	}
	for {
		c.rows.List = c.rows.List[:0]
		err := p.program.MapRows(rec, &c.rows)
		missing, isMissing := errors.AsType[sinks.Missing](err)
		if !isMissing {
			return err == nil && len(c.rows.List) > 0, err
		}
		if err := id.from.lookups.fetch(ctx, missing.Error(), missing.Fetch); err != nil {
			return false, err
		}
	}
}

// mappingOf copies only those settings of the topic's sink that decide how records are decoded.
func (c *Condition) mappingOf(id programID) sinks.Mapping {
	m := sinks.Mapping{When: c.expression, Fields: id.fields, Unwrap: id.unwrap}
	if own := cmp.Or(id.from.mapping, new(sinks.Mapping)); own.HasEvents() && m.HasEvents() {
		m.SchemaFile, m.SchemaTexts, m.Message = own.SchemaFile, own.SchemaTexts, own.Message
		m.KeySchemaFile, m.KeySchemaTexts, m.KeyMessage = own.KeySchemaFile, own.KeySchemaTexts, own.KeyMessage
		m.Unions, m.LogicalTypes, m.MatchFields, m.RecordKey = own.Unions, own.LogicalTypes, own.MatchFields, own.RecordKey
	}
	// unwrap does not compile with several registries unless one is selected, although JSON needs none.
	if m.Decodes() && (m.Unwrap == "" || id.from.registry != "") {
		m.Registry, m.Registries = id.from.registry, id.from.registries
	}
	return m
}

package mapping

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks"
	"forebay/sinks/internal/dialect"
	"forebay/sinks/internal/provenance"
	"forebay/sinks/internal/rest"
	"forebay/sinks/mapping/internal/reason"
)

// HasFields implements [sinks.RowsMapper].
func (p *Program) HasFields() bool { return p.config.HasFields() }

// take assigns the row's fields to the mapping's columns, and leaves the remaining fields in
// Row.Fields.
func (f *filler) take(row *sinks.Row, rows *sinks.Rows) (err error) {
	p := f.program
	var fields []typed.Field
	switch object, isMap := p.item.value.(map[string]any); {
	case p.event.unwrapped && !p.item.exists:
		fields = p.event.fields
	case row.Delete:
		fields, err = f.keyFields(row.Record.Key, rows)
	case isMap && p.value == nil:
		fields, err = f.mapFields(object)
	default:
		fields, err = f.valueFields(row.Value)
	}
	if err != nil {
		return err
	}
	p.changes.check(p, fields)
	original := fields
	if p.transforms != nil {
		if fields, err = p.transformFields(fields, rows); err != nil {
			return err
		}
	}
	if p.config.LogicalTypes == dialect.Millis {
		fields = f.withDatesAsMillis(fields)
	}
	if described := provenance.Of(p); described != nil {
		fields = p.describe(described, objectOf(original), fields)
	}
	if p.config.Fractions != "" {
		if err := p.keepFractions(fields); err != nil {
			return err
		}
	}
	p.stored = fields
	p.checkReplicaIdentity(fields)
	err = f.fill(row, fields, !rows.IgnoresTaken)
	if err != nil || f.rest < 0 || rows.FillsRest {
		return err
	}
	if len(rows.List) == 1 {
		f.objects.Reset()
	}
	return f.fillRest(row)
}

// valueFields returns the fields of a JSON value. It shares one scan of the value with the columns
// that read the same document.
func (f *filler) valueFields(value []byte) (fields []typed.Field, err error) {
	p := f.program
	s := p.short
	root := &s.Value
	if p.item.exists {
		root = &s.Item
	}
	if p.value == nil && root.Open(&s.Scanner) {
		return root.Fields(), nil
	}
	value = bytes.TrimPrefix(value, []byte("\ufeff"))
	if f.fields, err = s.Scanner.Object(f.fields[:0], value); err == nil {
		return f.fields, nil
	}
	what := "the value"
	if p.item.exists && p.value == nil {
		what = "the item"
	}
	switch {
	case value == nil:
		return nil, errors.New("the value is nil, so it has no fields: set deleteOnNil to delete the key's row from an upsert table, or skip such records with when = 'value != nil'")
	case isFramed(value):
		return nil, fmt.Errorf(`%s is not valid JSON, and appears to start with a schema ID: use fields = "registry"`, what)
	case !errors.Is(err, jsonscan.ErrNoObject):
		return nil, fmt.Errorf("%s is not valid JSON: %w", what, err)
	case p.each == nil && string(value) == "null":
		return nil, errors.New(`the value is null instead of a JSON object: if it is a Debezium delete event, use unwrap = "debezium-flat"`)
	case p.each == nil && bytes.TrimSpace(value)[0] == '[':
		return nil, errors.New("the value is a list: set each = 'json(value)' to produce one row per element")
	case p.each == nil && bytes.HasPrefix(value, []byte(`"{`)):
		return nil, errors.New("the value is JSON inside a JSON string: set value = 'json(value)' to extract it")
	}
	return nil, fmt.Errorf("%s is not a JSON object, so it has no fields", what)
}

// isFramed reports whether data begins with a zero byte and a schema ID.
func isFramed(data []byte) bool { return len(data) >= 5 && data[0] == 0 }

// mapFields returns the entries of the current item, with the types of its schema if it has one.
func (f *filler) mapFields(object map[string]any) ([]typed.Field, error) {
	p := f.program
	f.fields = f.fields[:0]
	schema := p.itemOrigin().schema
	for i, name := range memberNames(object, schema) {
		v, err := p.run.cell(object[name])
		if err != nil {
			return nil, fmt.Errorf("field %s: %w", reason.Quote(name), err)
		}
		field := typed.Field{Name: []byte(name), Value: v}
		member := schema.Member(i, field.Name)
		if field.Kind = p.restore(member, &field.Value); field.Kind != "" {
			field.Schema = member
		}
		f.fields = append(f.fields, field)
	}
	return f.fields, nil
}

// keyFields returns the fields of a row that deletes. A key that is not a JSON object becomes the
// value of the only key column.
func (f *filler) keyFields(key []byte, rows *sinks.Rows) (fields []typed.Field, err error) {
	p := f.program
	scanner := &p.short.Scanner
	if f.fields, err = scanner.Object(f.fields[:0], key); err == nil {
		return f.fields, nil
	}
	open := p.openKeyColumns(rows)
	switch {
	case len(open) == 0:
		return nil, nil
	case key == nil:
		return nil, errors.New("both the value and the key are nil, so the record does not identify a row to delete")
	case len(open) > 1 || bytes.IndexByte(key, 0) >= 0:
		return nil, fmt.Errorf("the value is nil, and the key is not a JSON object with the fields %q: compute each of these columns from the key in mapping.columns", open)
	}
	v, err := scanner.Value(key)
	if err != nil || (v.Class != typed.Int && v.Class != typed.Text) {
		v = typed.Value{Class: typed.Text, Bytes: key}
	}
	f.fields = append(f.fields[:0], typed.Field{Name: []byte(open[0]), Value: v})
	p.event.hasPlainKey = true
	return f.fields, nil
}

// openKeyColumns lists the columns of the sink's key that only a field can fill.
func (p *Program) openKeyColumns(rows *sinks.Rows) (open []string) {
	for i, isKey := range rows.Key {
		if isKey && p.cells[i] == nil {
			open = append(open, p.names[i])
		}
	}
	for _, name := range rows.KeyNames {
		if !slices.Contains(p.filler.folded, typed.Fold(name)) {
			open = append(open, name)
		}
	}
	return slices.DeleteFunc(open, func(name string) bool { return sinks.OriginKind(name) != "" })
}

// filler assigns fields to the columns of a mapping.
type filler struct {
	program       *Program
	names, folded []string
	// all matches every column, so a column with an expression hides the field of the same name.
	// open matches only the columns without an expression, and is used if all reports an ambiguity.
	all, open *typed.Matcher
	// computed holds the folded names of the columns with an expression.
	computed map[string]bool
	// origins lists the columns that record where a row came from.
	origins []int
	// fields and dated are buffers.
	fields, dated []typed.Field
	// millis has the results of asMillis.
	millis map[*typed.Schema]*typed.Schema
	// rest is the index of the rest column, or -1.
	rest    int
	objects rest.Builder
}

// newFiller returns nil for a mapping without fields.
func newFiller(p *Program) *filler {
	if !p.HasFields() {
		return nil
	}
	f := &filler{program: p, names: p.names, computed: map[string]bool{}, rest: p.RestColumn()}
	all, open := slices.Clone(p.names), slices.Clone(p.names)
	for i, name := range p.names {
		f.folded = append(f.folded, typed.Fold(name))
		if sinks.OriginKind(name) != "" {
			all[i], open[i], f.folded[i] = "", "", ""
			f.origins = append(f.origins, i)
		} else if i == f.rest {
			all[i], open[i], f.folded[i] = "", "", ""
		} else if p.cells[i] != nil {
			open[i] = ""
			f.computed[f.folded[i]] = true
		}
	}
	f.all, f.open = typed.NewMatcher(all), typed.NewMatcher(open)
	f.open.SkipAmbiguous = f.rest >= 0
	return f
}

// hasAttributes reports whether a sink needs to know more about a field than its value.
func hasAttributes(f *typed.Field) bool { return f.Kind != "" || f.Key || f.Masked }

// fill matches fields to columns, and copies their values. It also sets Row.Taken if notesTaken is
// true.
func (f *filler) fill(row *sinks.Row, fields []typed.Field, notesTaken bool) error {
	if len(f.names) == 0 {
		row.Fields = append(row.Fields, fields...)
		return nil
	}
	to, err := f.all.Match(fields)
	cells := row.Cells
	for _, i := range f.all.Unfilled() { // all of them after an error
		cells[i] = typed.Value{Class: typed.Absent}
	}
	ambiguous := err != nil
	if ambiguous {
		to, err = f.open.Match(fields)
	}
	// A value that ends up in the rest column is stored under the name that the record gave it.
	keepsNames := f.rest >= 0 && (ambiguous || f.all.Inexact())
	for i, column := range to {
		if column < 0 {
			if !ambiguous || !f.computed[typed.Fold(string(fields[i].Name))] {
				row.Fields = append(row.Fields, fields[i])
			}
			continue
		}
		cells[column] = fields[i].Value
		if !notesTaken {
			continue
		}
		if hasAttributes(&fields[i]) || (keepsNames && string(fields[i].Name) != f.names[column]) {
			if len(row.Taken) == 0 {
				row.Taken = append(row.Taken, make([]typed.Field, len(f.names))...)
			}
			row.Taken[column] = fields[i]
		}
	}
	for _, i := range f.origins {
		row.Cells[i] = row.Origin(f.names[i])
	}
	return err
}

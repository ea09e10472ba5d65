package remnant

import (
	"context"
	"strings"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// maxNames bounds the names that are remembered for one table, because records choose them.
const maxNames = 4096

// Fields collects the names of the records' fields, before and after the transforms. One goroutine
// uses it. A nil Fields has seen no record.
type Fields struct {
	// whole omits and renames nothing, and transformed has the mapping's rules. Either may be nil.
	whole, transformed *mapping.Program
	rows               sinks.Rows
	tables             map[string]*tableFields
}

type tableFields struct {
	given, stored names
	// hasRecords is false for a table that no record has named.
	hasRecords bool
}

// names is a set of field names, in their exact and their folded spellings.
type names struct{ exact, folded map[string]bool }

// NewFields returns the collector for a mapping.
func NewFields(m *sinks.Mapping) *Fields {
	f := &Fields{tables: map[string]*tableFields{}, rows: sinks.Rows{ColumnsOnly: true}}
	c := *m
	c.When, c.Rest = "", ""
	c.Columns, c.Convert, c.Schema = nil, nil, nil
	if m.HasFields() {
		f.transformed, _ = mapping.Compile(c) // without it, no field counts as omitted
		if f.transformed == nil || !RulesOf(m).Any() {
			return f
		}
	} else {
		c = sinks.Mapping{Fields: sinks.FieldsJSON}
		if m.Decodes() {
			c = sinks.Mapping{Fields: sinks.FieldsRegistry, Registry: m.Registry, Registries: m.Registries, RefuseIDs: m.RefuseIDs}
		}
	}
	c.Include, c.Exclude, c.Hash = nil, nil, nil
	c.Mask, c.Rename, c.HashKey = nil, nil, ""
	f.whole, _ = mapping.Compile(c) // the same applies
	return f
}

// Note takes a record that the sink writes to a table. An error comes from a schema registry.
func (f *Fields) Note(ctx context.Context, table string, rec *record.Record) error {
	t := f.tables[strings.ToLower(table)]
	if t == nil {
		t = &tableFields{hasRecords: true}
		f.tables[strings.ToLower(table)] = t
	}
	if err := f.collect(ctx, f.transformed, rec, &t.stored); err != nil {
		return err
	}
	return f.collect(ctx, f.whole, rec, &t.given)
}

func (f *Fields) collect(ctx context.Context, p *mapping.Program, rec *record.Record, into *names) error {
	if p == nil {
		return nil
	}
	_, err := sinks.ApplyAll(ctx, p, rec, &f.rows)
	for _, row := range f.rows.List {
		for i := range row.Fields {
			into.add(&row.Fields[i])
		}
	}
	return err
}

func (n *names) add(f *typed.Field) {
	if n.exact == nil {
		*n = names{map[string]bool{}, map[string]bool{}}
	}
	if f.Class == typed.Absent || n.exact[string(f.Name)] || n.isFull() {
		return
	}
	n.exact[string(f.Name)] = true
	for _, name := range append([]string{string(f.Name)}, f.Schema.OtherNames()...) {
		n.folded[typed.Fold(name)] = true
	}
}

func (n *names) isFull() bool { return len(n.exact) == maxNames }

func (f *Fields) of(table string) *tableFields {
	if f == nil || f.tables[strings.ToLower(table)] == nil {
		return new(tableFields)
	}
	return f.tables[strings.ToLower(table)]
}

// stores reports whether the mapping passes on a field of this name.
func (t *tableFields) stores(name string) bool { return t.stored.folded[typed.Fold(name)] }

// omits reports whether the records have a field of this name that the mapping does not pass on.
func (t *tableFields) omits(name string) bool {
	return t.given.folded[typed.Fold(name)] && !t.stores(name) && !t.stored.isFull()
}

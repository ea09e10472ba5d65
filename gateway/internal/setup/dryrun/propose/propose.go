// Package propose chooses the columns that `forebay mapping infer` suggests. It starts from the
// kinds that package infer detects, which a sink may apply automatically, and adds guesses that the
// user must review. It performs no I/O.
package propose

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"forebay/internal/typed/colkind"
	"forebay/internal/typed/infer"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// Source is a mapping with some records.
type Source struct {
	Mapping sinks.Mapping
	// Rows yields what a mapper makes of the records.
	Rows func(sinks.Mapper) iter.Seq[*sinks.Row]
	Warn func(warning string)
}

// Target describes the destination. The zero value stands for Parquet and CSV.
type Target struct {
	// ColumnOf gives a field's column in an SQL table.
	ColumnOf func(field string) (string, error)
	// HasDecimals is true if that table has a type for decimals. Keyed is true if it applies
	// change events.
	HasDecimals, Keyed bool
}

func (t Target) isSQL() bool { return t.ColumnOf != nil }

func (t Target) name(field string) (string, error) {
	switch {
	case field == "":
		return "", errors.New("the field name is empty")
	case strings.Contains(field, "${"):
		return "", errors.New("the field name contains ${…}, which the configuration file would expand as a reference")
	case t.isSQL():
		return t.ColumnOf(field)
	}
	return field, nil
}

// Columns returns the mapping's columns, and one for each field that they leave. What the mapping
// states stays as it is.
func Columns(from Source, to Target) ([]Column, error) {
	m := from.Mapping
	program, err := mapping.Compile(m)
	if err != nil {
		return nil, err
	}
	if m.Columns = from.withFields(program, to); len(m.Columns) == 0 {
		return nil, errors.New("the records have no fields")
	}
	if program, err = mapping.Compile(m); err != nil {
		return nil, err
	}
	seen := make([]values, len(m.Columns))
	for row := range from.Rows(program) {
		for i := range seen { // the rest column may follow
			seen[i].add(&row.Cells[i], row.KindOf(i, m.Columns[i].Value != ""))
		}
	}
	var columns []Column
	for i, kind := range program.Kinds()[:len(seen)] {
		stated := m.Columns[i]
		c := Column{Name: stated.Name, Value: stated.Value, Type: stated.Type, Unit: stated.Unit}
		if kind == colkind.Any.Name() && program.Rules(i).Unit == "" {
			seen[i].choose(&c, to, m.TimeZone != "")
		}
		columns = append(columns, c)
	}
	return columns, nil
}

// withFields returns the mapping's columns, and the names of the further ones.
func (s Source) withFields(program *mapping.Program, to Target) []sinks.Column {
	var fields infer.Fields
	for row := range s.Rows(program) {
		fields.Add(row.Fields)
	}
	if fields.Skipped {
		s.Warn(fmt.Sprintf("no column is proposed for some fields, because inference is limited to %d field names of at most %d bytes each", infer.MaxFields, infer.MaxName))
	}
	columns := slices.Clone(s.Mapping.Columns)
	has := func(name string) bool {
		return slices.ContainsFunc(columns, func(c sinks.Column) bool { return strings.EqualFold(c.Name, name) })
	}
	for _, field := range fields.Columns() {
		name, err := to.name(field.Name)
		if err != nil {
			s.Warn(fmt.Sprintf("no column is proposed for field %q: %v", field.Name, err))
			continue
		}
		for has(name) || sinks.OriginKind(name) != "" || strings.EqualFold(name, s.Mapping.Rest) {
			name += "_" // the field still matches such a name
		}
		columns = append(columns, sinks.Column{Name: name})
	}
	if program.GivesChanges() && !to.Keyed && !has(sinks.OpColumn) {
		columns = append(columns, sinks.Column{Name: sinks.OpColumn})
	}
	if s.Mapping.Unwrap == "" && ((has("op") && has("after")) || (has("schema") && has("payload"))) {
		s.Warn("the records look like envelopes: use --unwrap debezium if they are change events, or --unwrap connect otherwise")
	}
	return columns
}

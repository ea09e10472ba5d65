package datafile

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/kind/iceberg/datafile/scalar"
	"forebay/sinks/internal/leftover"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/internal/rest"
	"forebay/sinks/internal/tabular"
	"forebay/sinks/internal/textform"
)

// source describes a column as the settings and the mapping specify it.
type source struct {
	textform.Column
	// typ is the type of a new column. It is nil if the type must be inferred from the values.
	typ iceberg.Type
	// fixed is true if the settings specify typ explicitly.
	fixed bool
	// fromValue is true if the column depends on the record's value. computed is true if an
	// expression computes the column.
	fromValue, computed bool
	// expression is the column's expression in the mapping, or "".
	expression string
	// partitions is true if partitionBy names the column.
	partitions bool
	// key and version are true if the setting of that name lists the column. readsRecord is the
	// result of [bykey.ReadsRecord].
	key, version, readsRecord bool
}

// layout describes the table as the settings and the mapping specify it. It is immutable.
type layout struct {
	Settings
	mapper sinks.Mapper
	// cells describes each element of Row.Cells. named describes the fields that appear in a
	// setting, such as types or partitionBy, but not in the mapping.
	cells, named []*source
	terms        []term
	// fields is true if the record's fields fill additional columns, and are converted by
	// fieldRules. storesRawRecord is true if the columns are those of recordSources. changes is
	// true if the records are change events.
	fields, storesRawRecord, changes bool
	fieldRules                       typed.Rules
	warnings                         []string
	// unwraps is true if events declare their own types. mapsOffset is true if an expression stores
	// the offset in a column.
	unwraps, mapsOffset bool
	// isCopy is true if mapping.unwrap is set.
	isCopy bool
	// keyless is true in a preview, whose tables have no identifier fields.
	keyless bool
	// rest is the column of mapping.rest, or nil.
	rest *rest.Column
	// leftover is nil unless the sink warns about fields that have no column.
	leftover *leftover.Rule
	// deleteVersion is zero without softDelete.
	deleteVersion bykey.DeleteVersion
}

// newLayout validates the settings against the mapping, and reports all problems in one error.
func newLayout(s *Settings, m sinks.Mapper) (*layout, error) {
	l := &layout{Settings: *s, mapper: m, fields: sinks.HasFields(m), fieldRules: sinks.RulesOf(m, -1), rest: rest.Of(m)}
	described := mapped.Describe(m)
	for i, column := range textform.Of(m) {
		c, expression := &source{Column: column, fixed: column.Stated}, described.Columns[i].Expression
		if c.Kind != "" && c.Kind != colkind.Any.Name() {
			c.typ, _ = typeOfKind(c.Kind)
		}
		if shape := described.Columns[i].Shape; !c.Stated && len(shape.Parts) > 0 {
			c.typ = typeOfShape(shape)
		}
		c.fromValue = byname.FromValue(c.Name, expression)
		c.computed = expression != ""
		c.expression = expression
		c.readsRecord = bykey.ReadsRecord(expression)
		l.cells = append(l.cells, c)
		l.mapsOffset = l.mapsOffset || expression == "offset"
	}
	if len(l.cells) == 0 && !l.fields {
		l.cells = recordSources()
		l.storesRawRecord = true
	}
	if s.AddColumns || !s.AddColumnsStated {
		l.leftover = leftover.RuleOf(m)
	}
	l.changes = described.Changes
	l.unwraps = described.Unwraps
	l.isCopy = described.IsCopy
	if l.appendsChanges() && findSource(l.cells, sinks.OpColumn) == nil {
		l.warnings = append(l.warnings, "every change event appends a row, including updates and deletes, "+
			`so the table will be a change history rather than a copy of the source. If this is intended, add { name = "_op" } to mapping.columns`)
	}
	errs := l.applyTypes()
	for i, text := range l.PartitionBy {
		if err := l.addTerm(text); err != nil {
			errs = append(errs, badKey(fmt.Sprintf("partitionBy[%d]", i), "invalid partition field %q: %w", text, err))
		}
	}
	for i, c := range l.cells {
		if c.typ == nil && !l.fields {
			c.typ = iceberg.StringType{}
			if c.expression != typed.Placeholder {
				l.warnings = append(l.warnings, fmt.Sprintf("column %q has no known type, so the sink would create it as a string; specify a type for it", c.Name))
			}
		}
		if c.Kind == colkind.Float.Name() && scalar.IsInteger(c.typ) && described.Columns[i].Fractional {
			l.warnings = append(l.warnings, fmt.Sprintf("column %q has type %v, but its expression produces a float, so records with a fractional value will be refused; "+
				`use scaled(x, places), or declare the column as "double" in types`, c.Name, c.typ))
		}
	}
	errs = append(errs, l.checkRest())
	errs = append(errs, l.markKeyAndVersion()...)
	errs = append(errs, l.checkSoftDelete(described)...)
	l.warnOfExpressions()
	return l, errors.Join(errs...)
}

// appendsChanges reports whether the table is a history of change events.
func (l *layout) appendsChanges() bool { return l.changes && !l.Upserts() }

func (l *layout) applyTypes() (errs []error) {
	for _, name := range slices.Sorted(maps.Keys(l.Types)) {
		typ, wrong := parseType(l.Types[name])
		switch c, err := l.name(name); {
		case err != nil:
			errs = append(errs, badKey("types."+name, "%w", err))
		case wrong != nil:
			errs = append(errs, badKey("types."+name, "invalid type %q: %w", l.Types[name], wrong))
		default:
			c.typ, c.fixed = typ, true
		}
	}
	return errs
}

func (l *layout) addTerm(text string) error {
	t, err := parseTerm(text)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(l.terms, t.repeats) {
		return errors.New("an earlier entry already partitions this column in the same way; keep only the finer of the two")
	}
	l.terms = append(l.terms, t)
	outer, _, _ := strings.Cut(t.column, ".")
	c := findSource(slices.Concat(l.cells, l.named), outer)
	if c == nil || c.typ == nil || c.typ.Type() != "struct" {
		if c, err = l.name(t.column); err != nil {
			return err
		}
	}
	mayBeTime := c.typ == nil || c.Kind == colkind.Int.Name() || c.Kind == colkind.String.Name()
	isTypeOpen := !c.fixed && !l.storesRawRecord
	if t.ofTime() && isTypeOpen && mayBeTime {
		c.typ = iceberg.TimestampTzType{}
	}
	c.partitions = true
	if c.typ != nil {
		_, err = t.source([]iceberg.NestedField{{Name: c.Name, Type: c.typ}})
	}
	return err
}

// name returns the column that a setting refers to. If the mapping stores the record's fields, any
// field name is accepted and added to l.named.
func (l *layout) name(name string) (*source, error) {
	if c := findSource(slices.Concat(l.cells, l.named), name); c != nil {
		return c, nil
	}
	if !l.fields {
		return nil, fmt.Errorf("the mapping has no column %q; its columns are %s", name, strings.Join(sourceNames(l.cells), ", "))
	}
	c := l.fieldSource(name)
	if origin := originOf(name); origin == timeColumn {
		c.typ = iceberg.TimestampTzType{}
	} else if origin != "" {
		c.typ, _ = typeOfKind(sinks.OriginKind(origin))
	}
	l.named = append(l.named, c)
	return c, byname.CheckName(name)
}

// fieldSource describes a column that the mapping does not have.
func (l *layout) fieldSource(name string) *source {
	if c := findSource(l.named, name); c != nil {
		return c
	}
	return &source{Column: textform.Column{Watched: typed.Watched{Name: name, Rules: l.fieldRules}}}
}

func findSource(among []*source, name string) *source {
	// The leading underscore must agree, because records often have both id and _id.
	if i := lookUp(sourceNames(among), name); i >= 0 && strings.HasPrefix(name, "_") == strings.HasPrefix(among[i].Name, "_") {
		return among[i]
	}
	return nil
}

func sourceNames(sources []*source) []string {
	names := make([]string, len(sources))
	for i, c := range sources {
		names[i] = c.Name
	}
	return names
}

// describeMapping returns a table without columns, as the shared binder needs it.
func (l *layout) describeMapping() tabular.Table {
	t := tabular.Table{Sink: tabular.Iceberg, IgnoresFields: !l.fields, Rest: l.rest, AddsColumns: l.AddColumns}
	for _, c := range l.cells {
		t.Cells = append(t.Cells, tabular.Cell{Name: c.Name, Expression: c.expression, IsFromValue: c.fromValue})
	}
	return t
}

package datafile

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/leftover"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/internal/rest"
	"forebay/sinks/internal/tabular"
	"forebay/sinks/internal/textform"
)

// source is what the settings say about a column.
type source struct {
	textform.Column
	// typ is the type of a new column. It is nil if only the values can tell.
	typ iceberg.Type
	// fixed is true if the settings state typ.
	fixed bool
	// fromValue is true if the column depends on the record's value. computed is true if an
	// expression gives it.
	fromValue, computed bool
	// expression is that of the mapping, or "".
	expression string
	// partitions is true if partitionBy names the column.
	partitions bool
	// key and version are true if those settings name it. readsRecord is of [bykey.ReadsRecord].
	key, version, readsRecord bool
}

// layout is what the settings and the mapping say about the table. It never changes.
type layout struct {
	Settings
	mapper sinks.Mapper
	// cells describes Row.Cells. named has the fields that only types or partitionBy name.
	cells, named []*source
	terms        []term
	// fields is true if the record's fields fill further columns, by fieldRules. bare is true if
	// the columns are the parts of the record. changes is true for change events.
	fields, bare, changes bool
	fieldRules            typed.Rules
	warnings              []string
	// unwraps is true if events state their types. mapsOffset is true if an expression gives the offset.
	unwraps, mapsOffset bool
	// isCopy is true under mapping.unwrap.
	isCopy bool
	// keyless is true in a preview, whose tables have no identifier fields.
	keyless bool
	// rest is the column of mapping.rest, or nil.
	rest *rest.Column
	// leftover is nil unless a field without a column is a warning.
	leftover *leftover.Rule
	// deleteVersion is zero without softDelete.
	deleteVersion bykey.DeleteVersion
}

// newLayout reports all problems at once.
func newLayout(s *Settings, m sinks.Mapper) (*layout, error) {
	l := &layout{Settings: *s, mapper: m, fields: sinks.HasFields(m), fieldRules: sinks.RulesOf(m, -1), rest: rest.Of(m)}
	described := mapped.Describe(m)
	for i, column := range textform.Of(m) {
		c, expression := &source{Column: column, fixed: column.Stated}, described.Columns[i].Expression
		if c.Kind != "" && c.Kind != "any" {
			c.typ, _ = typeOfKind(c.Kind)
		}
		if shape := described.Columns[i].Shape; !c.Stated && len(shape.Parts) > 0 {
			c.typ = typeOfShape(shape)
		}
		c.fromValue, c.computed = byname.FromValue(c.Name, expression), expression != ""
		c.expression = expression
		c.readsRecord = bykey.ReadsRecord(expression)
		l.cells = append(l.cells, c)
		l.mapsOffset = l.mapsOffset || expression == "offset"
	}
	if len(l.cells) == 0 && !l.fields {
		l.cells, l.bare = recordSources(), true
	}
	if s.AddColumns || !s.AddColumnsStated {
		l.leftover = leftover.RuleOf(m)
	}
	l.changes, l.unwraps, l.isCopy = described.Changes, described.Unwraps, described.IsCopy
	if l.appendsChanges() && findSource(l.cells, sinks.OpColumn) == nil {
		l.warnings = append(l.warnings, "every change event appends a row, including updates and deletes, "+
			`so the table will be a change history rather than a copy of the source. If this is intended, add { name = "_op" } to mapping.columns`)
	}
	errs := l.stateTypes()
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
		if c.Kind == "float" && isWhole(c.typ) && described.Columns[i].Fractional {
			l.warnings = append(l.warnings, fmt.Sprintf("column %q has type %v, but its expression produces a float, so records with a fractional value will be refused; "+
				`use scaled(x, places), or declare the column as "double" in types`, c.Name, c.typ))
		}
	}
	errs = append(errs, l.checkRest())
	errs = append(errs, l.nameKey()...)
	errs = append(errs, l.nameFlag(described)...)
	l.doubtExpressions()
	return l, errors.Join(errs...)
}

// appendsChanges tells whether the table is a history of change events.
func (l *layout) appendsChanges() bool { return l.changes && !l.Upserts() }

func isWhole(t iceberg.Type) bool { return t == iceberg.Int32Type{} || t == iceberg.Int64Type{} }

func (l *layout) stateTypes() (errs []error) {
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
	if t.ofTime() && !c.fixed && !l.bare && (c.typ == nil || c.Kind == "int" || c.Kind == "string") {
		c.typ = iceberg.TimestampTzType{}
	}
	c.partitions = true
	if c.typ != nil {
		_, err = t.source([]iceberg.NestedField{{Name: c.Name, Type: c.typ}})
	}
	return err
}

// name returns the column that a setting names. Under fields, that may be any field.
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
	// Records often have both id and _id.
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

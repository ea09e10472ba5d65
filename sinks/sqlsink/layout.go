package sqlsink

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"forebay/internal/base/setting"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/internal/rest"
	"forebay/sinks/internal/tablename"
)

// Column is one column that the sink fills.
type Column struct {
	Name string
	// Kind is what the column's values are known to be: "int", "float", "string", "bool", "bytes"
	// or "any". A record without a mapping also has "int32", "time" and "json". A schema gives
	// "int32", "json" and the kinds that package sinks names.
	Kind string
	Type
	Rules sinks.Rules
	// Version is true for the column of [Target.Version].
	Version bool
	// Key is true if the column is a part of the key.
	Key bool
	// Update is the expression for Accumulate. If it is "", the first value stays.
	Update string
	// MayBeUnset is true for an accumulated column that is NULL in rows which predate the column.
	// The first value then starts the total, as it does in a new row.
	MayBeUnset bool
	// KeepsAbsent is true if an absent value leaves a stored row's alone. A new row gets the default.
	// Preserved is true if every value does. It implies KeepsAbsent.
	KeepsAbsent, Preserved bool
	// MarksDeleted is true for the flag of [Target.SoftDelete]. A delete then updates the stored row:
	// it sets the flag, and the version if it has one. A new flag is NOT NULL, with the default false.
	MarksDeleted bool
	// Comment is for a new column, or is "". It has no quotes, backslashes or asterisks.
	Comment string

	// stored is the column in the database, or nil.
	stored *StoredColumn
	// declared is true if Target.Types gives the type.
	declared bool
	// expression is that of the mapping, or "". fromValue is true for a column of the mapping that
	// depends on the record's value.
	expression string
	fromValue  bool
	// cell counts the mapping's columns from 1. It is 0 for a column that only the table has.
	cell int
	// note is zero unless addColumns has made the column for a field.
	note fieldNote
	// isRest is true for the column of mapping.rest.
	isRest bool
}

// takesAnyType tells whether the settings leave the column's type open.
func (c *Column) takesAnyType() bool { return c.Kind == "any" && !c.declared }

// NotNull tells whether a new table forbids NULL in the column. A key needs a value, and a total
// plus NULL is NULL.
func (c *Column) NotNull() bool { return c.Key || c.Update != "" }

// layout is what the settings say about the tables. It never changes.
type layout struct {
	target  Target
	dialect Dialect
	traits  Traits
	mapper  sinks.Mapper
	logger  *slog.Logger
	columns []Column
	// described has the mapping's own view of those columns.
	described mapped.Mapping
	// mapped is true if the columns come from the mapping, not from the record.
	mapped bool
	// fields is true if the record's fields fill further columns, by fieldRules. changes is true
	// if the records are change events.
	fields, changes bool
	// unwraps is true if the fields come out of an envelope.
	unwraps    bool
	fieldRules sinks.Rules
	// rest is nil without mapping.rest.
	rest *rest.Column
	// flag holds the column of Target.SoftDelete, if there is one. It follows columns in each table.
	flag          []Column
	deleteVersion bykey.DeleteVersion
	// named holds what key, types, update and version say about fields.
	named []Column
	// names gives each record's table. It is nil if Target.Table has no expression.
	names *tablename.Pattern
	// neighbours is [layoutConfig.Neighbours].
	neighbours *sinks.Neighbours
	// isAudited is [layoutConfig.Audited].
	isAudited bool
	// doubts are settings that are valid, and probably mistakes.
	doubts []string
}

// The columns of a record without a mapping, in order.
const (
	colTopic = iota
	colPartition
	colOffset
	colTimestamp
	colKey
	colValue
	colHeaders
)

func recordColumns() []Column {
	return []Column{
		colTopic: {Name: "topic", Kind: "string"}, colPartition: {Name: "partition", Kind: "int32"},
		colOffset: {Name: "offset", Kind: "int"}, colTimestamp: {Name: "timestamp", Kind: "time"},
		colKey: {Name: "key", Kind: "bytes"}, colValue: {Name: "value", Kind: "bytes"},
		colHeaders: {Name: "headers", Kind: "json"},
	}
}

// mappedColumns returns the mapping's columns with their static types.
func mappedColumns(m mapped.Mapping) []Column {
	var cols []Column
	for i, from := range m.Columns {
		c := Column{Name: from.Name, Kind: from.Kind, Rules: from.Rules}
		c.cell = i + 1
		c.expression = from.Expression
		if c.Kind == "any" && c.Rules.Unit == typed.Days {
			c.Kind = sinks.KindDate
		} else if c.Kind == "any" && c.Rules.Unit != "" {
			c.Kind = sinks.KindMicros
		}
		c.fromValue = byname.FromValue(c.Name, c.expression)
		cols = append(cols, c)
	}
	return cols
}

// layoutConfig holds the parts of sqlsink.Config that determine a layout. Logger must not be nil.
type layoutConfig struct {
	Target     Target
	Dialect    Dialect
	Mapper     sinks.Mapper
	Logger     *slog.Logger
	Neighbours *sinks.Neighbours
	Audited    bool
}

// newLayout reports all problems at once. Even then it returns as much as it understood.
func newLayout(cfg *layoutConfig) (*layout, error) {
	described := mapped.Describe(cfg.Mapper)
	l := &layout{
		target: cfg.Target, dialect: cfg.Dialect, traits: cfg.Dialect.Traits(),
		mapper: cfg.Mapper, logger: cfg.Logger, columns: mappedColumns(described), described: described, mapped: true,
		fields: described.Fields, changes: described.Changes, unwraps: described.Unwraps, fieldRules: sinks.RulesOf(cfg.Mapper, -1),
	}
	l.isAudited = cfg.Audited
	l.neighbours = cfg.Neighbours
	l.findRest()
	if l.changes && l.target.Mode == Insert && byname.LookUp(namesOf(l.columns), sinks.OpColumn) < 0 {
		l.doubts = append(l.doubts, `every change event inserts a row, even if it is an update or a delete. To keep a copy of the source table, set mode = "upsert". `+
			`To keep a history of changes, add { name = "_op" } to mapping.columns`)
	}
	if len(l.columns) == 0 && !l.fields {
		l.columns, l.mapped = recordColumns(), false
	}
	errs := l.target.checkMode(l.fields)
	if err := l.parseTable(); err != nil {
		errs = append(errs, Bad("table", "%w", err))
	}
	errs = append(errs, l.declare()...)
	errs = append(errs, l.declareFlag()...)
	errs = append(errs, l.checkRestSettings())
	errs = append(errs, l.checkPartialUpdates()...)
	l.doubtExpressions()
	for _, c := range l.columns {
		if err := l.dialect.CheckName(c.Name); err != nil {
			errs = append(errs, fmt.Errorf("column %q of the mapping: %w", c.Name, err))
		}
	}
	return l, errors.Join(errs...)
}

// checkMode checks that the other keys fit the mode. Under fields, the table may give the key.
func (t *Target) checkMode(fields bool) (errs []error) {
	switch t.Mode {
	case Insert:
		if len(t.Key) > 0 {
			errs = append(errs, Bad("key", `has no effect with mode = "insert": remove it, or choose another mode`))
		}
	case Upsert, Accumulate:
		if len(t.Key) == 0 && !fields {
			errs = append(errs, Bad("key", `%w with mode = %q, such as ["page"]`, setting.ErrRequired, t.Mode))
		}
	default:
		return append(errs, Bad("mode", `%q is not a valid mode: expected "insert", "upsert" or "accumulate"`, t.Mode))
	}
	if (t.Mode == Accumulate) != (len(t.Update) > 0) {
		errs = append(errs, Bad("update", `must be set if and only if mode = "accumulate", such as { score = "score + excluded.score" }`))
	}
	if t.Mode != Upsert && t.DeleteOnNil {
		errs = append(errs, Bad("deleteOnNil", `requires mode = "upsert"`))
	}
	t.validateConflicts(func(key, format string, args ...any) { errs = append(errs, Bad(key, format, args...)) })
	return errs
}

// Bad returns the error for one invalid setting.
func Bad(key, format string, args ...any) error {
	return &sinks.SettingError{Key: key, Err: fmt.Errorf(format, args...)}
}

// declare applies key, types and update to the columns.
func (l *layout) declare() (errs []error) {
	wrong := func(key, format string, args ...any) { errs = append(errs, Bad(key, format, args...)) }
	find := func(key, name string) *Column {
		if i := slices.IndexFunc(l.columns, func(c Column) bool { return SameName(c.Name, name) }); i >= 0 {
			return &l.columns[i]
		}
		if l.fields {
			if err := l.checkColumnName(name); err != nil {
				wrong(key, "%q: %w", name, err)
			}
			return l.namedField(name)
		}
		wrong(key, "%q is not a column of the mapping, whose columns are %s", name, l.columnNames())
		return &Column{}
	}
	for i, name := range l.target.Key {
		key := fmt.Sprintf("key[%d]", i)
		c := find(key, name)
		if c.Key {
			wrong(key, "lists column %q twice", name)
		}
		c.Key = true
	}
	if l.target.Version != "" {
		find("version", l.target.Version).Version = true
	}
	for _, name := range sorted(l.target.Types) {
		key, declared := "types."+name, l.target.Types[name]
		c := find(key, name)
		// The added space distinguishes a type declared as "" from no declaration.
		if typ, err := l.dialect.Type(c, declared+" "); err != nil {
			wrong(key, "%q: %w", declared, err)
		} else {
			c.Type, c.declared = typ, true
		}
	}
	for _, name := range sorted(l.target.Update) {
		key, update := "update."+name, l.target.Update[name]
		c := find(key, name)
		if c.Key {
			wrong(key, "cannot change column %q, which is part of the key", name)
		}
		if err := l.dialect.CheckUpdate(update); err != nil {
			wrong(key, "%q: %w", update, err)
		} else {
			c.Update = update
		}
	}
	l.inferTypes(l.columns)
	l.inferTypes(l.named)
	return errs
}

// namedField returns the column that a setting names under fields. It is valid until the next
// call.
func (l *layout) namedField(name string) *Column {
	for _, columns := range [][]Column{l.columns, l.named} {
		// Records often have both id and _id.
		if i := byname.LookUp(namesOf(columns), name); i >= 0 && strings.HasPrefix(name, "_") == strings.HasPrefix(columns[i].Name, "_") {
			return &columns[i]
		}
	}
	l.named = append(l.named, Column{Name: name, Kind: cmp.Or(sinks.OriginKind(name), "any"), Rules: l.fieldRules})
	return &l.named[len(l.named)-1]
}

// inferTypes gives a type to each column that has none declared.
func (l *layout) inferTypes(columns []Column) {
	for i := range columns {
		c := &columns[i]
		if c.SQL != "" {
			continue
		}
		c.Type, _ = l.dialect.Type(c, "") // only a declared type can be wrong
		hasNoType := c.Kind == "any" && !l.fields && c.expression != typed.Placeholder
		if hasNoType && l.traits.Server && (l.target.Create || l.target.AddColumns) {
			l.doubts = append(l.doubts, fmt.Sprintf("the type of column %q is unknown, so the sink would create it as %s: "+
				"declare its type in types, or use int(…), float(…) or string(…) in its expression", c.Name, c.SQL))
		}
	}
}

func (l *layout) columnNames() string { return strings.Join(namesOf(l.columns), ", ") }

// Warnings lists settings that are valid but are probably mistakes. An example is an integer
// column for unrounded floats, which works only while all values are whole.
func (l *layout) Warnings() []string {
	warnings := slices.Clone(l.doubts)
	if d, ok := l.dialect.(sinks.Warner); ok {
		warnings = append(warnings, d.Warnings()...)
	}
	float, _ := l.dialect.Type(&Column{Kind: "float"}, "")
	for i, from := range l.described.Columns {
		if c := l.columns[i]; from.Fractional && c.Class == Int {
			warnings = append(warnings, fmt.Sprintf("column %q has type %s but its expression returns a float, so a record with a fractional value will be refused: "+
				"use scaled(x, places), or declare the column as %q in types", c.Name, c.SQL, float.SQL))
		}
	}
	return warnings
}

// SameName compares two names, ignoring the case of ASCII letters.
func SameName(a, b string) bool { return len(a) == len(b) && LowerASCII(a) == LowerASCII(b) }

// LowerASCII puts the ASCII letters of s in lower case.
func LowerASCII(s string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' {
			return r + 'a' - 'A'
		}
		return r
	}, s)
}

package sqlmodel

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"forebay/internal/base/setting"
	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/internal/rest"
	"forebay/sinks/internal/tablename"
)

// Layout describes the tables as the settings define them. It does not change after [NewLayout].
type Layout struct {
	Target  Target
	Dialect Dialect
	Traits  Traits
	Mapper  sinks.Mapper
	Logger  *slog.Logger
	Columns []Column
	// Mapping describes the same columns as the mapping defines them.
	Mapping mapped.Mapping
	// IsMapped is true if the columns come from the mapping, not from the record.
	IsMapped bool
	// HasFields is true if the record's fields fill additional columns, according to FieldRules.
	// HasChanges is true if the records are change events.
	HasFields, HasChanges bool
	// Unwraps is true if the fields are extracted from an envelope.
	Unwraps    bool
	FieldRules sinks.Rules
	// Rest is nil without mapping.rest.
	Rest *rest.Column
	// Flag holds the column of Target.SoftDelete, if there is one. In each table, it comes after
	// Columns.
	Flag          []Column
	DeleteVersion bykey.DeleteVersion
	// Named has a column for each field that the settings key, types, update and version refer to,
	// unless that field is already in Columns.
	Named []Column
	// Pattern computes the table name for each record. It is nil if Target.Table has no expression.
	Pattern *tablename.Pattern
	// Neighbours is [Config.Neighbours].
	Neighbours *sinks.Neighbours
	// isAudited is [Config.Audited].
	isAudited bool
	// warnings describe settings that are valid but are probably mistakes.
	warnings []string
}

// The columns of a record without a mapping, in order.
const (
	ColTopic = iota
	ColPartition
	ColOffset
	ColTimestamp
	ColKey
	ColValue
	ColHeaders
)

func recordColumns() []Column {
	return []Column{
		ColTopic:     {Name: "topic", Kind: colkind.String.Name()},
		ColPartition: {Name: "partition", Kind: colkind.Int32.Name()},
		ColOffset:    {Name: "offset", Kind: colkind.Int.Name()},
		ColTimestamp: {Name: "timestamp", Kind: colkind.RecordTime.Name()},
		ColKey:       {Name: "key", Kind: colkind.Bytes.Name()},
		ColValue:     {Name: "value", Kind: colkind.Bytes.Name()},
		ColHeaders:   {Name: "headers", Kind: colkind.JSON.Name()},
	}
}

// mappedColumns returns the mapping's columns with their static types.
func mappedColumns(m mapped.Mapping) []Column {
	var cols []Column
	for i, from := range m.Columns {
		c := Column{Name: from.Name, Kind: from.Kind, Rules: from.Rules}
		c.binding.Cell = i + 1
		c.binding.Expression = from.Expression
		if c.Kind == colkind.Any.Name() && c.Rules.Unit == typed.Days {
			c.Kind = sinks.KindDate
		} else if c.Kind == colkind.Any.Name() && c.Rules.Unit != "" {
			c.Kind = sinks.KindMicros
		}
		c.binding.FromValue = byname.FromValue(c.Name, c.binding.Expression)
		cols = append(cols, c)
	}
	return cols
}

// Config holds the parts of sqlsink.Config that determine a layout. Logger must not be nil.
type Config struct {
	Target     Target
	Dialect    Dialect
	Mapper     sinks.Mapper
	Logger     *slog.Logger
	Neighbours *sinks.Neighbours
	Audited    bool
}

// NewLayout builds the layout from the settings. Its error joins all problems, and even with an
// error the layout contains everything that could be determined.
func NewLayout(cfg *Config) (*Layout, error) {
	described := mapped.Describe(cfg.Mapper)
	l := &Layout{
		Target: cfg.Target, Dialect: cfg.Dialect, Traits: cfg.Dialect.Traits(),
		Mapper: cfg.Mapper, Logger: cfg.Logger, Columns: mappedColumns(described), Mapping: described, IsMapped: true,
		HasFields: described.Fields, HasChanges: described.Changes, Unwraps: described.Unwraps, FieldRules: sinks.RulesOf(cfg.Mapper, -1),
	}
	l.isAudited = cfg.Audited
	l.Neighbours = cfg.Neighbours
	l.findRest()
	if l.HasChanges && l.Target.Mode == Insert && byname.LookUp(NamesOf(l.Columns), sinks.OpColumn) < 0 {
		l.warnings = append(l.warnings, `every change event inserts a row, even if it is an update or a delete. To keep a copy of the source table, set mode = "upsert". `+
			`To keep a history of changes, add { name = "_op" } to mapping.columns`)
	}
	if len(l.Columns) == 0 && !l.HasFields {
		l.Columns = recordColumns()
		l.IsMapped = false
	}
	errs := l.Target.checkMode(l.HasFields)
	if err := l.parseTable(); err != nil {
		errs = append(errs, Bad("table", "%w", err))
	}
	errs = append(errs, l.declare()...)
	errs = append(errs, l.declareFlag()...)
	errs = append(errs, l.checkRestSettings())
	errs = append(errs, l.checkPartialUpdates()...)
	l.warnOfExpressions()
	for _, c := range l.Columns {
		if err := l.Dialect.CheckName(c.Name); err != nil {
			errs = append(errs, fmt.Errorf("column %q of the mapping: %w", c.Name, err))
		}
	}
	return l, errors.Join(errs...)
}

// checkMode checks that the other settings are consistent with the mode. If the mapping uses
// fields, the key may be omitted, because the table can supply it.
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

// declare applies the settings key, version, types and update to the columns.
func (l *Layout) declare() (errs []error) {
	report := func(key, format string, args ...any) { errs = append(errs, Bad(key, format, args...)) }
	find := func(key, name string) *Column {
		if i := slices.IndexFunc(l.Columns, func(c Column) bool { return SameName(c.Name, name) }); i >= 0 {
			return &l.Columns[i]
		}
		if l.HasFields {
			if err := l.CheckColumnName(name); err != nil {
				report(key, "%q: %w", name, err)
			}
			return l.namedField(name)
		}
		report(key, "%q is not a column of the mapping, whose columns are %s", name, l.ColumnNames())
		return &Column{}
	}
	for i, name := range l.Target.Key {
		key := fmt.Sprintf("key[%d]", i)
		c := find(key, name)
		if c.Key {
			report(key, "lists column %q twice", name)
		}
		c.Key = true
	}
	if l.Target.Version != "" {
		find("version", l.Target.Version).Version = true
	}
	for _, name := range sorted(l.Target.Types) {
		key, declared := "types."+name, l.Target.Types[name]
		c := find(key, name)
		// The added space distinguishes a type declared as "" from no declaration.
		if typ, err := l.Dialect.Type(c, declared+" "); err != nil {
			report(key, "%q: %w", declared, err)
		} else {
			c.Type = typ
			c.binding.IsDeclared = true
		}
	}
	for _, name := range sorted(l.Target.Update) {
		key, update := "update."+name, l.Target.Update[name]
		c := find(key, name)
		if c.Key {
			report(key, "cannot change column %q, which is part of the key", name)
		}
		if err := l.Dialect.CheckUpdate(update); err != nil {
			report(key, "%q: %w", update, err)
		} else {
			c.Update = update
		}
	}
	l.inferTypes(l.Columns)
	l.inferTypes(l.Named)
	return errs
}

// namedField returns the column for a field that a setting names, and adds it to Named if it is
// new. The pointer is valid until the next call.
func (l *Layout) namedField(name string) *Column {
	for _, columns := range [][]Column{l.Columns, l.Named} {
		// A leading underscore is significant, because records often have both id and _id.
		if i := byname.LookUp(NamesOf(columns), name); i >= 0 && strings.HasPrefix(name, "_") == strings.HasPrefix(columns[i].Name, "_") {
			return &columns[i]
		}
	}
	l.Named = append(l.Named, Column{Name: name, Kind: cmp.Or(sinks.OriginKind(name), colkind.Any.Name()), Rules: l.FieldRules})
	return &l.Named[len(l.Named)-1]
}

// inferTypes sets the type of each column that has no declared type.
func (l *Layout) inferTypes(columns []Column) {
	for i := range columns {
		c := &columns[i]
		if c.SQL != "" {
			continue
		}
		c.Type, _ = l.Dialect.Type(c, "") // only a declared type can be wrong
		hasNoType := c.Kind == colkind.Any.Name() && !l.HasFields && c.binding.Expression != typed.Placeholder
		createsColumns := l.Target.Create || l.Target.AddColumns
		if hasNoType && l.Traits.Server && createsColumns {
			l.warnings = append(l.warnings, fmt.Sprintf("the type of column %q is unknown, so the sink would create it as %s: "+
				"declare its type in types, or use int(…), float(…) or string(…) in its expression", c.Name, c.SQL))
		}
	}
}

// ColumnNames lists the mapping's columns for a message.
func (l *Layout) ColumnNames() string { return strings.Join(NamesOf(l.Columns), ", ") }

// Warnings lists settings that are valid but are probably mistakes. An example is an integer
// column for unrounded floats, which works only while all values are whole.
func (l *Layout) Warnings() []string {
	warnings := slices.Clone(l.warnings)
	if d, ok := l.Dialect.(sinks.Warner); ok {
		warnings = append(warnings, d.Warnings()...)
	}
	float, _ := l.Dialect.Type(&Column{Kind: colkind.Float.Name()}, "")
	for i, from := range l.Mapping.Columns {
		if c := l.Columns[i]; from.Fractional && c.Class == typed.Int {
			warnings = append(warnings, fmt.Sprintf("column %q has type %s but its expression returns a float, so a record with a fractional value will be refused: "+
				"use scaled(x, places), or declare the column as %q in types", c.Name, c.SQL, float.SQL))
		}
	}
	return warnings
}

// SameName reports whether two names are equal, ignoring the case of ASCII letters.
func SameName(a, b string) bool { return len(a) == len(b) && LowerASCII(a) == LowerASCII(b) }

// LowerASCII converts the ASCII letters of s to lower case.
func LowerASCII(s string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' {
			return r + 'a' - 'A'
		}
		return r
	}, s)
}

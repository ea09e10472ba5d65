// Package byname defines the rules for matching a record's fields to a table's columns by name. The
// SQL, ClickHouse and Iceberg sinks share these rules.
package byname

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"forebay/internal/typed"
	"forebay/internal/typed/infer"
	"forebay/sinks"
)

// MaxColumns is the default limit for a table's columns. Once a table has this many, no column is
// added for a field.
const MaxColumns = 500

// IsOrigin reports whether a column describes the record that its row came from, as _offset does.
func IsOrigin(name string) bool {
	lower := strings.ToLower(name)
	return len(lower) == len(name) && sinks.OriginKind(lower) != ""
}

// CheckName fails for a field that cannot name a column.
func CheckName(name string) error {
	if name == "" || len(name) > infer.MaxName || !isValidText(name) {
		return errors.New("the name is empty, too long or not valid text")
	}
	return nil
}

func isValidText(s string) bool { return utf8.ValidString(s) && !strings.ContainsRune(s, 0) }

// FreeName appends underscores to a name until it is unused. The field still matches such a column.
func FreeName(taken []string, name string) string {
	for IsOrigin(name) || slices.ContainsFunc(taken, func(n string) bool { return strings.EqualFold(n, name) }) {
		name += "_"
	}
	return name
}

// LookUp returns the index of the column that a setting names, using the same rules as for a field.
// It returns -1 if no column matches.
func LookUp(names []string, name string) int {
	if i := slices.Index(names, name); i >= 0 {
		return i
	}
	if i := slices.IndexFunc(names, func(n string) bool { return strings.EqualFold(n, name) }); i >= 0 {
		return i
	}
	folded := typed.Fold(name)
	return slices.IndexFunc(names, func(n string) bool { return !IsOrigin(n) && !IsOrigin(name) && typed.Fold(n) == folded })
}

// NoMatch is the reason to refuse a record none of whose fields has a column.
func NoMatch(fields []typed.Field) error {
	if len(fields) == 0 {
		return errors.New("the record has no fields to store in a column")
	}
	if unwrap := EnvelopeOf(fields); unwrap != "" {
		return fmt.Errorf("no field of the record matches a column, and the record looks like an envelope: set %s in the mapping", unwrap)
	}
	return errors.New("no field of the record matches a column: name the columns after the fields, or compute them in mapping.columns")
}

// EnvelopeOf returns the setting that would unwrap a record, or "".
func EnvelopeOf(fields []typed.Field) string {
	has := func(name string) bool {
		return slices.ContainsFunc(fields, func(f typed.Field) bool { return string(f.Name) == name })
	}
	switch {
	case has("op") && has("after"):
		return `unwrap = "debezium"`
	case has("__deleted"):
		return `unwrap = "debezium-flat"`
	case has("schema") && has("payload"):
		return `unwrap = "connect" or "debezium"`
	}
	return ""
}

// readsValue matches an expression that depends on the record's value.
var readsValue = regexp.MustCompile(`\b(value|item|row|source|recordType)\b`)

// FromValue reports whether a column of the mapping depends on the record's value.
func FromValue(name, expression string) bool {
	return (expression == "" && !IsOrigin(name)) || readsValue.MatchString(expression)
}

// WhyUntyped explains why a column's type cannot be inferred from values with
// [infer.Values.Connect].
const WhyUntyped = "events without a schema do not distinguish times from numbers, or decimals from text"

// MustExist is the error for a column whose values have [infer.Values.Connect].
func MustExist(column string, hasTable bool) error {
	if !hasTable {
		return errors.New("cannot create the table automatically, because " + WhyUntyped + ": create the table, and the sink will resume")
	}
	return fmt.Errorf("cannot add column %q automatically, because %s: add the column, and the sink will resume", column, WhyUntyped)
}

// Package bykey contains the code shared by sinks that keep one row per key: their reasons for
// refusing a record, their warnings, the logic that merges a rest column, and the rules for soft
// deletes.
package bykey

import (
	"fmt"
	"regexp"
)

// NoKey refuses a row that lacks a part of its key.
func NoKey(column string) error {
	return fmt.Errorf("key column %q has no value", column)
}

// NoVersion refuses a partial update that cannot be ordered.
func NoVersion(column string) error {
	return fmt.Errorf("version column %q has no value, because the record has no such field", column)
}

// LongerKey refuses an event whose key has more fields than the table's.
func LongerKey(advice string) error {
	return fmt.Errorf("the event has more key columns than the table, so rows would be merged: %s", advice)
}

// ExpressionWarning is for a column that absent = "keep" does not cover, though it may seem to.
func ExpressionWarning(column string) string {
	return fmt.Sprintf(`column %q has an expression, so every record overwrites it despite absent = "keep": a record without the field stores NULL`, column)
}

var readsRecord = regexp.MustCompile(`(^|[^.\w])(key|value|item|index|offset)\b`)

// ReadsRecord tells whether an expression reads the record's bytes. Such a part of a key cannot be
// compared with the key of a change event.
func ReadsRecord(expression string) bool { return readsRecord.MatchString(expression) }

// Package bykey has what the sinks share that keep one row for each key: their reasons to refuse a
// record, their warnings, the merge of a rest column, and the rules of soft deletes.
package bykey

import (
	"fmt"
	"regexp"
)

// NoKey refuses a row that lacks a part of its key.
func NoKey(column string) error {
	return fmt.Errorf("column %q is part of the key and has no value", column)
}

// NoVersion refuses a partial update that cannot be ordered.
func NoVersion(column string) error {
	return fmt.Errorf("column %q is the version, and the record has no such field", column)
}

// NothingToKeep refuses an event that has a placeholder for a value which the table lacks.
func NothingToKeep(column string) error {
	return fmt.Errorf("the event leaves out the unchanged value of column %q, and no stored row has it: "+
		"set REPLICA IDENTITY FULL on the source table", column)
}

// LongerKey refuses an event whose key has more fields than the table's.
func LongerKey(advice string) error {
	return fmt.Errorf("the event's key has more columns than the table's, so rows would merge: %s", advice)
}

// OtherKeyNotice follows the name of a table.
const OtherKeyNotice = "has another key than its events, so rows may merge or stay behind: " +
	"give it the source's primary key, or set ignoreEventKey = true if its own is right"

// ResetsNotice follows the name of a table.
func ResetsNotice(columns []string) string {
	return fmt.Sprintf(`has columns that an upsert resets, because its record lacks their fields: %q. `+
		`Set absent = "keep" to leave them alone, or absent = "reset" if that is meant`, columns)
}

// ExpressionWarning is for a column that absent = "keep" does not cover, though it may seem to.
func ExpressionWarning(column string) string {
	return fmt.Sprintf(`column %q has an expression, which every record sets in spite of absent = "keep": `+
		"a record without its field stores NULL", column)
}

var readsRecord = regexp.MustCompile(`(^|[^.\w])(key|value|item|index|offset)\b`)

// ReadsRecord tells whether an expression reads the record's bytes. Such a part of a key cannot be
// compared with the key of a change event.
func ReadsRecord(expression string) bool { return readsRecord.MatchString(expression) }

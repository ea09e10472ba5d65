package bykey

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"forebay/internal/base/setting"
	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/mapped"
)

// FlagComment marks a column that a sink has created for softDelete. See [OrphanedFlag].
const FlagComment = "forebay: softDelete"

// ValidateFlag checks the setting softDelete, which may be "". named lists the columns that the
// mapping and the other settings name.
func ValidateFlag(flag string, named []string, report setting.Report) {
	switch {
	case flag == "":
	case byname.CheckName(flag) != nil || byname.IsOrigin(flag):
		report("softDelete", `%q is not a valid name for the soft-delete column: choose another name, such as "deleted"`, flag)
	case slices.ContainsFunc(named, func(name string) bool { return CollidesWithFlag(name, flag) }):
		report("softDelete", "cannot be column %q, which the mapping or another setting also uses. Only the sink may set the soft-delete column, so choose another name", flag)
	}
}

// ValidateDeletes reports a softDelete that no record could trigger.
func ValidateDeletes(flag string, deleteOnNil bool, m *sinks.Mapping, report setting.Report) {
	if flag != "" && !deleteOnNil && !strings.HasPrefix(m.Unwrap, "debezium") {
		report("softDelete", `has no effect, because no record is treated as a delete: set deleteOnNil = true, or set unwrap = "debezium" in the mapping`)
	}
}

// CollidesWithFlag tells whether a field or a column has the name of the flag, in any spelling.
func CollidesWithFlag(name, flag string) bool { return flag != "" && byname.SameField(name, flag) }

// FieldNamedLikeFlag refuses a record whose field would be lost because the flag has its column.
func FieldNamedLikeFlag(flag string) error {
	return fmt.Errorf("field %q has the same name as the softDelete column, so its value cannot be stored: "+
		"choose another name for softDelete, or rename or exclude the field in the mapping", flag)
}

// MissingFlag is the error for a table that lacks the flag.
func MissingFlag(flag string) error {
	return fmt.Errorf("softDelete column %q does not exist: add it as a boolean column, or set addColumns = true", flag)
}

// UnfitFlag is the error for a flag whose column has another use. what describes the column.
func UnfitFlag(flag, what string) error {
	return fmt.Errorf("softDelete column %q %s: choose a boolean column that only the sink sets", flag, what)
}

// OrphanedFlag is the error for a table with a [FlagComment] on a column that softDelete does not
// name. A later write would leave such a flag set, so that its row looks deleted.
func OrphanedFlag(column string) error {
	return fmt.Errorf("column %q marks soft-deleted rows, but it is not the configured softDelete column: "+
		"set softDelete = %[1]q, or delete the marked rows and drop the column", column)
}

// DeleteVersion gives a soft delete its version, if the mapping computes that from something other
// than the row. The zero value gives none.
type DeleteVersion struct {
	// cell counts the mapping's columns from 1.
	cell int
	// needsSource is true if the version comes from the source of a change event.
	needsSource bool
}

var (
	readsRow    = regexp.MustCompile(`(^|[^.\w"'])(value|row|item|index)\b`)
	readsSource = regexp.MustCompile(`(^|[^.\w"'])source\b`)
)

// DeleteVersionOf takes the index of the version among the mapping's columns, or -1.
func DeleteVersionOf(m mapped.Mapping, column int) DeleteVersion {
	if column < 0 || column >= len(m.Columns) {
		return DeleteVersion{}
	}
	expression := m.Columns[column].Expression
	if expression == "" || readsRow.MatchString(expression) {
		return DeleteVersion{}
	}
	return DeleteVersion{cell: column + 1, needsSource: m.Changes && readsSource.MatchString(expression)}
}

// Request makes the mapper evaluate the version for deletes.
func (v DeleteVersion) Request(rows *sinks.Rows) {
	if v.cell > 0 {
		rows.Key[v.cell-1] = true
	}
}

// Skips tells whether a record is a tombstone that cannot be ordered, because it has no source. It
// would apply even if the delete that it repeats is outdated.
func (v DeleteVersion) Skips(rec *sinks.Record) bool { return v.needsSource && rec.Value == nil }

// ApplyAll is [sinks.ApplyAll], but leaves out the records of [DeleteVersion.Skips].
func (v DeleteVersion) ApplyAll(ctx context.Context, m sinks.Mapper, rec *sinks.Record, rows *sinks.Rows) (refused, err error) {
	if !v.Skips(rec) {
		return sinks.ApplyAll(ctx, m, rec, rows)
	}
	rows.List = rows.List[:0]
	record.NoteLeftOut(ctx, rec)
	return nil, nil
}

// IsFlagComment tells whether a column's comment contains [FlagComment].
func IsFlagComment(comment string) bool { return strings.Contains(comment, FlagComment) }

// LosesToFlag tells whether a field without a column has a value and the name of the flag.
func LosesToFlag(field *typed.Field, flag string) bool {
	return flag != "" && !field.IsNil() && CollidesWithFlag(string(field.Name), flag)
}

package sqlmodel

import (
	"fmt"

	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/leftover"
	"forebay/sinks/internal/rest"
)

// checkPartialUpdates rejects the settings for partial updates unless the dialect supports them. A
// dialect that was written before those settings existed would silently ignore them.
func (l *Layout) checkPartialUpdates() (errs []error) {
	if l.Traits.PartialUpdates {
		return nil
	}
	const reason = "is not supported by the dialect for %s, so stored values could be overwritten: " +
		"remove the setting, or implement partial updates in the dialect and set sqlsink.Traits.PartialUpdates"
	if l.Target.Absent == Keep {
		errs = append(errs, Bad("absent", `"keep" `+reason, l.Traits.Where))
	}
	if len(l.Target.Preserve) > 0 {
		errs = append(errs, Bad("preserve", reason, l.Traits.Where))
	}
	return errs
}

// warnOfExpressions adds a warning for each column that an expression computes from fields. [Keep]
// does not apply to such a column, although the operator may expect it to.
func (l *Layout) warnOfExpressions() {
	if l.Target.Absent != Keep || l.Mapping.IsCopy {
		return
	}
	for i := range l.Columns {
		c := &l.Columns[i]
		isOverwritten := !c.Key && !c.Version && byname.LookUp(l.Target.Preserve, c.Name) < 0
		if isOverwritten && len(l.ReadsOf(c)) > 0 {
			l.warnings = append(l.warnings, bykey.ExpressionWarning(c.Name))
		}
	}
}

// Deletes reports whether a row deletes the stored row with its key.
func (l *Layout) Deletes(row *sinks.Row) bool {
	isTombstone := !l.HasFields && l.Target.DeleteOnNil && row.Value == nil
	return row.Delete || isTombstone
}

// ReadsOf lists the fields that a column's expression names.
func (l *Layout) ReadsOf(c *Column) []string {
	if c.binding.Cell == 0 {
		return nil
	}
	return l.Mapping.Columns[c.binding.Cell-1].Reads
}

// findRest marks the column of mapping.rest.
func (l *Layout) findRest() {
	l.Rest = rest.Of(l.Mapper)
	if l.Rest == nil {
		return
	}
	c := &l.Columns[l.Rest.Index]
	c.binding.IsRest = true
	c.binding.FromValue = false
	if l.Traits.FloatJSON {
		c.Kind = colkind.String.Name() // unlike this database's JSON type, a string preserves all digits
	}
}

func (l *Layout) checkRestSettings() error {
	if l.Rest == nil {
		return nil
	}
	if c := &l.Columns[l.Rest.Index]; c.NotNull() || c.Version {
		return fmt.Errorf("column %q is the mapping.rest column, so it cannot be used in key, version or update", c.Name)
	}
	return nil
}

// MergesRest reports whether a record changes only those members of the stored rest column that the
// record contains. A change event contains the whole row, so it replaces all members.
func (l *Layout) MergesRest() bool {
	updatesInPart := l.Target.Absent == Keep && !l.HasChanges && !l.Target.IgnoreDuplicates
	return l.Rest != nil && updatesInPart
}

// Explain adds the dialect's advice to an error before the sink returns it.
func (l *Layout) Explain(err error) error {
	if l.Traits.Explain == nil {
		return err
	}
	return l.Traits.Explain(err)
}

// WantsField reports whether the sink should warn if a field has no column.
func (l *Layout) WantsField(field string) bool {
	isOmittedOnPurpose := l.Target.AddColumnsStated && !l.Target.AddColumns
	isMetadata := l.HasChanges && leftover.IsMetadata(field)
	losesFields := l.HasFields && l.Rest == nil
	return losesFields && !isOmittedOnPurpose && !isMetadata
}

// SetupAdvice tells the operator what to do about a missing privilege.
const SetupAdvice = "run `forebay sinks ddl NAME` to print the SQL statements for an administrator"

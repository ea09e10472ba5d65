package model

import (
	"fmt"

	"forebay/sinks"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/leftover"
	"forebay/sinks/internal/rest"
)

// checkPartialUpdates refuses the settings that a dialect written before they existed would ignore.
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

// doubtExpressions warns of the columns that Keep does not cover, though it may seem to.
func (l *Layout) doubtExpressions() {
	if l.Target.Absent != Keep || l.Mapping.IsCopy {
		return
	}
	for i := range l.Columns {
		c := &l.Columns[i]
		isOverwritten := !c.Key && !c.Version && byname.LookUp(l.Target.Preserve, c.Name) < 0
		if isOverwritten && len(l.ReadsOf(c)) > 0 {
			l.doubts = append(l.doubts, bykey.ExpressionWarning(c.Name))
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
		c.Kind = "string" // it keeps all digits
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

// MergesRest tells whether a record changes only those members of the stored rest column that it
// names. A change event has the whole row, and replaces them all.
func (l *Layout) MergesRest() bool {
	updatesInPart := l.Target.Absent == Keep && !l.HasChanges && !l.Target.IgnoreDuplicates
	return l.Rest != nil && updatesInPart
}

// Explain adds the dialect's advice to an error that leaves the sink.
func (l *Layout) Explain(err error) error {
	if l.Traits.Explain == nil {
		return err
	}
	return l.Traits.Explain(err)
}

// WantsField reports whether it is a problem if a field has no column.
func (l *Layout) WantsField(field string) bool {
	isOmittedOnPurpose := l.Target.AddColumnsStated && !l.Target.AddColumns
	isMetadata := l.HasChanges && leftover.IsMetadata(field)
	losesFields := l.HasFields && l.Rest == nil
	return losesFields && !isOmittedOnPurpose && !isMetadata
}

// SetupAdvice is the next step after a missing privilege.
const SetupAdvice = "run `forebay sinks ddl NAME` to print the SQL statements for an administrator"

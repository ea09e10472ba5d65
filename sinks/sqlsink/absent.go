package sqlsink

import (
	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/internal/byname"
)

// checkPartialUpdates refuses the settings that a dialect written before they existed would ignore.
func (l *layout) checkPartialUpdates() (errs []error) {
	if l.traits.PartialUpdates {
		return nil
	}
	const reason = "is not supported by the dialect for %s, so stored values could be overwritten: " +
		"remove the setting, or implement partial updates in the dialect and set sqlsink.Traits.PartialUpdates"
	if l.target.Absent == Keep {
		errs = append(errs, Bad("absent", `"keep" `+reason, l.traits.Where))
	}
	if len(l.target.Preserve) > 0 {
		errs = append(errs, Bad("preserve", reason, l.traits.Where))
	}
	return errs
}

// markKept marks the columns that an upsert may leave alone.
func (l *layout) markKept(t *Table) {
	if t.Mode != Upsert {
		return
	}
	for _, name := range l.target.Preserve {
		if i := t.lookUp(name); i >= 0 && !t.Columns[i].Key && !t.Columns[i].Version {
			t.Columns[i].Preserved = true
		}
	}
	for i := range t.Columns {
		c := &t.Columns[i]
		c.KeepsAbsent = c.Preserved || (l.target.Absent == Keep && !c.Key && !c.Version && !c.MarksDeleted)
		if c.isRest && !c.Preserved && l.mergesRest() {
			setMergedColumn(t, i)
		}
	}
}

// doubtExpressions warns of the columns that Keep does not cover, though it may seem to.
func (l *layout) doubtExpressions() {
	if l.target.Absent != Keep || l.described.IsCopy {
		return
	}
	for i := range l.columns {
		c := &l.columns[i]
		if len(l.readsOf(c)) > 0 && !c.Key && !c.Version && byname.LookUp(l.target.Preserve, c.Name) < 0 {
			l.doubts = append(l.doubts, bykey.ExpressionWarning(c.Name))
		}
	}
}

// absences counts for each column the rows that lack its field.
type absences struct {
	rows    int
	lacking []int
}

// warnsOfResets is false if the sink resets no column, or if the settings say that it should.
func (l *layout) warnsOfResets(t *Table) bool {
	return l.fields && t.Mode == Upsert && !t.IgnoreDuplicates && l.target.Absent == ""
}

// newAbsences returns nil unless the sink warns of resets.
func (l *layout) newAbsences(t *Table) *absences {
	if !l.warnsOfResets(t) {
		return nil
	}
	return &absences{lacking: make([]int, len(t.Columns))}
}

func (a *absences) count(values []Value) {
	if a == nil {
		return
	}
	a.rows++
	for i := range values {
		if values[i].Class == typed.Absent {
			a.lacking[i]++
		}
	}
}

// mayReset tells whether a record without the field would reset the column's stored value.
func (t *Table) mayReset(c *Column) bool {
	spared := c.Key || c.Preserved || c.isRest || byname.IsOrigin(c.Name) || c.stored.required() || t.Stored.GeneratesID(c.Name)
	return !spared
}

// resetColumns returns a finding for each column that the rows have reset.
func (f *filler) resetColumns() (findings []finding) {
	if f.absences == nil {
		return nil
	}
	for i, n := range f.absences.lacking {
		c := &f.table.Columns[i]
		// Change events lack a column of the source only while the source does.
		lacked := n > 0 && (!f.layout.changes || (n == f.absences.rows && c.note.field == ""))
		if lacked && f.table.mayReset(c) {
			findings = append(findings, finding{code: notice.ColumnsReset, column: c.Name})
		}
	}
	return findings
}

// unknownPreserved finds the misspelled names in preserve. It does not apply to a sink with several tables,
// because one of them may well lack a column.
func (l *layout) unknownPreserved(t *Table) (findings []finding) {
	for _, name := range l.target.Preserve {
		if !t.hasColumn(name) {
			findings = append(findings, finding{code: notice.UnknownColumn, column: name})
		}
	}
	return findings
}

// hasColumn tells whether a name in the settings matches a column of an existing table.
func (t *Table) hasColumn(name string) bool {
	return t.lookUp(name) >= 0 || t.Stored.column(name) != nil
}

package planning

import (
	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/sinks/internal/byname"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// MarkKept marks the columns whose stored values an upsert keeps if a record lacks their fields.
func MarkKept(l *sqlmodel.Layout, t *sqlmodel.Table) {
	if t.Mode != sqlmodel.Upsert {
		return
	}
	for _, name := range l.Target.Preserve {
		if i := sqlmodel.LookUp(t, name); i >= 0 && !t.Columns[i].Key && !t.Columns[i].Version {
			t.Columns[i].Preserved = true
		}
	}
	for i := range t.Columns {
		c := &t.Columns[i]
		c.KeepsAbsent = c.Preserved || (l.Target.Absent == sqlmodel.Keep && !c.Key && !c.Version && !c.MarksDeleted)
		if sqlmodel.IsRest(c) && !c.Preserved && l.MergesRest() {
			sqlmodel.SetMergedColumn(t, i)
		}
	}
}

// absences counts for each column the rows that lack its field.
type absences struct {
	rows    int
	lacking []int
}

// warnsOfResets reports whether the sink warns when an upsert resets a column whose field is
// missing. It does not warn if it never resets a column, or if the settings ask for resets.
func warnsOfResets(l *sqlmodel.Layout, t *sqlmodel.Table) bool {
	return l.HasFields && t.Mode == sqlmodel.Upsert && !t.IgnoreDuplicates && l.Target.Absent == ""
}

// newAbsences returns nil unless the sink warns of resets.
func newAbsences(l *sqlmodel.Layout, t *sqlmodel.Table) *absences {
	if !warnsOfResets(l, t) {
		return nil
	}
	return &absences{lacking: make([]int, len(t.Columns))}
}

func (a *absences) count(values []typed.Value) {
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

// mayReset reports whether a record without the field would reset the column's stored value.
func mayReset(t *sqlmodel.Table, c *sqlmodel.Column) bool {
	if c.Key || c.Preserved || sqlmodel.IsRest(c) {
		return false
	}
	isAlwaysFilled := byname.IsOrigin(c.Name) || sqlmodel.IsRequired(sqlmodel.StoredOf(c)) || t.Stored.GeneratesID(c.Name)
	return !isAlwaysFilled
}

// resetColumns returns a finding for each column that the rows have reset.
func (f *Filler) resetColumns() (findings []Finding) {
	if f.absences == nil {
		return nil
	}
	for i, n := range f.absences.lacking {
		c := &f.table.Columns[i]
		// A change event lacks a column of its source table only while the source table lacks it too.
		isNotInSource := n == f.absences.rows && sqlmodel.BindingOf(c).Note.Field == ""
		lacked := n > 0 && (!f.layout.HasChanges || isNotInSource)
		if lacked && mayReset(f.table, c) {
			findings = append(findings, Finding{Code: notice.ColumnsReset, Column: c.Name})
		}
	}
	return findings
}

// UnknownPreserved returns a finding for each name in the setting preserve that matches no column.
// Do not use it for a sink with several tables, because one of the tables may legitimately lack a
// column.
func UnknownPreserved(l *sqlmodel.Layout, t *sqlmodel.Table) (findings []Finding) {
	for _, name := range l.Target.Preserve {
		if !hasColumn(t, name) {
			findings = append(findings, Finding{Code: notice.UnknownColumn, Column: name})
		}
	}
	return findings
}

// hasColumn reports whether a name in the settings matches a column of an existing table.
func hasColumn(t *sqlmodel.Table, name string) bool {
	return sqlmodel.LookUp(t, name) >= 0 || sqlmodel.FindStored(t.Stored, name) != nil
}

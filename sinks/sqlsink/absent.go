package sqlsink

import (
	"fmt"
	"slices"

	"forebay/internal/typed"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/internal/byname"
)

// checkPartialUpdates refuses the settings that a dialect written before they existed would ignore.
func (l *layout) checkPartialUpdates() (errs []error) {
	if l.traits.PartialUpdates {
		return nil
	}
	const reason = "is not supported by the dialect for %s, which could overwrite the stored values: " +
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
		c.KeepsAbsent = c.Preserved || l.target.Absent == Keep && !c.Key && !c.Version
		if c.isRest && !c.Preserved && l.mergesRest() {
			t.merger = &restMerger{layout: l, column: i, window: maxMergedRows}
		}
	}
}

// doubtExpressions warns of the columns that Keep does not cover, though it may seem to.
func (l *layout) doubtExpressions() {
	if l.target.Absent != Keep || l.unwraps {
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

// newAbsences returns nil if the sink resets no column, or if the settings say that it should.
func (l *layout) newAbsences(t *Table) *absences {
	if !l.fields || t.Mode != Upsert || t.IgnoreDuplicates || l.target.Absent != "" {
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

// warnOfResets names the columns that upserts have reset since the sink was made.
func (s *Sink) warnOfResets(f *filler) {
	if f.absences == nil {
		return
	}
	t := f.table
	names := slices.Clone(s.notices.find(t.Name, causeResets).columns)
	for i, n := range f.absences.lacking {
		c := &t.Columns[i]
		// Change events lack a column of the source only while the source does.
		lacked := n > 0 && (!s.changes || n == f.absences.rows && c.note.field == "")
		spared := c.Key || c.Preserved || c.isRest || byname.IsOrigin(c.Name) || c.stored.required() || t.Stored.GeneratesID(c.Name)
		if lacked && !spared && !slices.Contains(names, c.Name) {
			names = append(names, c.Name)
		}
	}
	if len(names) == 0 {
		return
	}
	slices.Sort(names)
	s.warn(tableNotice{table: t.Name, cause: causeResets, columns: names, text: bykey.ResetsNotice(names)})
}

// warnOfPreserve finds a misspelled name. One of several tables may well lack the column.
func (s *Sink) warnOfPreserve(t *Table) {
	unknown := slices.DeleteFunc(slices.Clone(s.target.Preserve), func(name string) bool {
		return t.lookUp(name) >= 0 || t.Stored.column(name) != nil
	})
	if len(unknown) > 0 && s.fixed != "" {
		text := fmt.Sprintf("lacks columns that preserve names: %q. Correct the names, or remove them", unknown)
		s.warn(tableNotice{table: t.Name, stored: t.Stored, cause: causePreserve, text: text})
	}
}

package audited

import "slices"

// Unset follows the columns of a table that neither the mapping nor any record so far has set. Such
// a column belongs to an application, so an audit does not compare it. The zero value is ready to use.
type Unset struct {
	columns []unsetColumn
	// set names the columns that have been removed from columns.
	set []string
}

type unsetColumn struct {
	index    int
	name     string
	hasValue bool
}

// Add adds a column that only a record's field could set.
func (u *Unset) Add(index int, name string) {
	u.columns = append(u.columns, unsetColumn{index: index, name: name})
}

// NoteRecord removes the columns that a record sets.
func (u *Unset) NoteRecord(sets func(index int) bool) {
	u.remove(func(c unsetColumn) bool { return sets(c.index) })
}

// AssumeSet removes the columns that records outside the audited range are known to set.
func (u *Unset) AssumeSet(isSet func(name string) bool) {
	u.remove(func(c unsetColumn) bool { return isSet(c.name) })
}

func (u *Unset) remove(isSet func(unsetColumn) bool) {
	u.columns = slices.DeleteFunc(u.columns, func(c unsetColumn) bool {
		if !isSet(c) {
			return false
		}
		u.set = append(u.set, c.name)
		return true
	})
}

// Set names the columns that were added and have turned out to be set.
func (u *Unset) Set() []string { return u.set }

// ClearRow calls clearValue for each remaining column of a stored row. That function excludes the
// value from the comparison, and reports whether there was one.
func (u *Unset) ClearRow(clearValue func(index int) (hadValue bool)) {
	for i := range u.columns {
		if clearValue(u.columns[i].index) {
			u.columns[i].hasValue = true
		}
	}
}

// First names the first remaining column that passes a test, or returns "".
func (u *Unset) First(test func(index int) bool) string {
	for _, c := range u.columns {
		if test(c.index) {
			return c.name
		}
	}
	return ""
}

// WithValues names the columns in which ClearRow has met a value.
func (u *Unset) WithValues() (names []string) {
	for _, c := range u.columns {
		if c.hasValue {
			names = append(names, c.name)
		}
	}
	return names
}

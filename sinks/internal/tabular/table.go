package tabular

import (
	"slices"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/rest"
)

// Table describes a table, and the settings that determine how rows fill it.
type Table struct {
	Sink Sink
	// Cells describes Row.Cells, and Columns the columns that the sink can write.
	Cells   []Cell
	Columns []Column
	// FormerNames lets fields fill the columns that have been renamed.
	FormerNames []FormerName
	// Computed names the columns that the table computes itself. A field that matches one is
	// discarded, and does not count as a field without a column.
	Computed []string
	// IgnoresFields is true if only the cells fill columns. All of Row.Fields is then unmatched.
	IgnoresFields bool
	// Rest is nil without mapping.rest.
	Rest *rest.Column
	// AddsColumns is the setting addColumns.
	AddsColumns bool
}

// Cell describes a column of the mapping.
type Cell struct {
	Name string
	// Expression is "" if the cell has the record's field of the same name.
	Expression string
	// IsFromValue is true if the cell depends on the record's value, so that a value in the cell shows
	// that the record fits the table.
	IsFromValue bool
}

// IsFilled reports whether the record's value has supplied v, the value of the cell. A field that is
// null counts, but the null result of an expression does not.
func (c *Cell) IsFilled(v *typed.Value) bool {
	isNullField := v.Class == typed.Null && c.Expression == ""
	return c.IsFromValue && (isNullField || !v.IsNil())
}

// NoCell is the Cell of a [Column] that the mapping does not list.
const NoCell = -1

// Column says where the values of a column come from. If it has no Cell, Origin or Field, its value is
// absent until the sink sets it.
type Column struct {
	// Cell is an index into Table.Cells, or [NoCell].
	Cell int
	// Origin is an argument of [sinks.Row.Origin], or "". It takes precedence over Cell.
	Origin string
	// Field is the name by which fields match the column. It must be "" if the column has a Cell or
	// an Origin.
	Field string
	// NeedsExactName is true if no other spelling of Field matches.
	NeedsExactName bool
}

// FormerName is a name that a column had before it was renamed.
type FormerName struct {
	// Name is "" if fields may not fill the column.
	Name   string
	Column int
}

// MissingCells lists the cells that have no column.
func (t *Table) MissingCells() (cells []int) {
	for cell := range t.Cells {
		if !slices.ContainsFunc(t.Columns, func(c Column) bool { return c.Cell == cell }) {
			cells = append(cells, cell)
		}
	}
	return cells
}

// matchedNames lists the names for a [typed.Matcher]: one for each column, then the former names, and
// then the computed columns.
func (t *Table) matchedNames() []string {
	names := make([]string, 0, len(t.Columns)+len(t.FormerNames)+len(t.Computed))
	for _, c := range t.Columns {
		names = append(names, c.Field)
	}
	for _, former := range t.FormerNames {
		names = append(names, former.Name)
	}
	return append(names, t.Computed...)
}

func (t *Table) newMatcher(skipsAmbiguous bool) *typed.Matcher {
	m := typed.NewMatcher(t.matchedNames())
	m.SkipAmbiguous = skipsAmbiguous
	for i, c := range t.Columns {
		if c.NeedsExactName {
			m.RequireExact(i)
		}
	}
	return m
}

// Role is what a column does in its table, as far as that matters for the rest column.
type Role struct {
	// IsRequired is true if the column does not accept a null.
	IsRequired bool
	// Identifies is true if the column is part of a key or a partition, or is the version.
	Identifies bool
	// IsOrigin is true for a column such as [sinks.OffsetColumn].
	IsOrigin bool
}

// UsesRest reports whether a value that does not fit a column goes into the rest column. Otherwise
// the value refuses its record. restColumn may be nil.
func (r Role) UsesRest(restColumn *rest.Column) bool {
	canBeNull := !r.IsRequired && !r.Identifies && !r.IsOrigin
	return restColumn != nil && restColumn.TakesMisfits && canBeNull
}

// HasCellValue reports whether a row has a value from its record for a cell. The rest column counts as
// such a value, because it stores any field.
func (t *Table) HasCellValue(row *sinks.Row) bool {
	if t.Rest != nil {
		return true
	}
	for i := range t.Cells {
		if t.Cells[i].IsFromValue && !row.Cells[i].IsNil() {
			return true
		}
	}
	return false
}

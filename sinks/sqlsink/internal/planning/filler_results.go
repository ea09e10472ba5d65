package planning

import (
	"iter"
	"maps"
	"slices"

	"forebay/internal/notice"
	"forebay/sinks/internal/byname"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Table returns the table that the filler fills.
func (f *Filler) Table() *sqlmodel.Table { return f.table }

// IsUsed reports whether the filler has been used for rows of a mapping. Until then, it has nothing
// to report.
func (f *Filler) IsUsed() bool { return f.watch != nil }

// Findings returns the reasons to warn about the table that the rows so far have shown.
func (f *Filler) Findings() []Finding { return slices.Concat(f.findings, f.resetColumns()) }

// Unstored lists the fields whose values the accepted records have lost, because no column stores them.
func (f *Filler) Unstored() iter.Seq[string] { return maps.Keys(f.unstored.Unused) }

// JudgeSpellings returns the pairs of columns that deserve a warning because they store two spellings
// of one field. It may end such warnings among the notices.
func (f *Filler) JudgeSpellings(notices *notice.Set) []byname.Split {
	if f.spellings == nil {
		return nil
	}
	return f.spellings.watch.Judge(notices, f.table.Name)
}

// TakeWants returns the changes that rows have called for since its last call.
func (f *Filler) TakeWants() []Want {
	f.start()
	wants := f.wants
	f.wants = nil
	return wants
}

// IsOutgrown reports whether a row has needed a change that addColumns allows, or has had a wider
// type than its column, since the last call of ClearOutgrown.
func (f *Filler) IsOutgrown() bool { return f.outgrown || f.narrow }

// ClearOutgrown makes IsOutgrown disregard the rows so far.
func (f *Filler) ClearOutgrown() {
	f.outgrown = false
	f.narrow = false
}

// HasField reports whether the last row had a field for a column, even if its value was null.
func (f *Filler) HasField(column int) bool { return f.binder.Sources[column] != nil }

// WasGiven reports whether any record has had the field of a column.
func (f *Filler) WasGiven(column int) bool { return f.given[column] }

// WasMissed reports whether a row was refused because it had no value for a NOT NULL column.
func (f *Filler) WasMissed(column int) bool { return f.missed[column] }

// NoteMissed records that the database has refused a row because it had no value for a column.
func (f *Filler) NoteMissed(column int) { f.missed[column] = true }

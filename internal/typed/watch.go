package typed

import (
	"bytes"
	"context"
	"encoding/json"

	"forebay/internal/record"
)

// Watched is a column that a [Watch] looks at.
type Watched struct {
	Name string
	// Class is that of the column's type.
	Class Class
	Rules Rules
	// ClockDigits is true if a server reads a number as the digits of a time of day.
	ClockDigits bool
	// Reads lists the fields that the column's expression names.
	Reads []string
	// Rest is true for the column of mapping.rest.
	Rest bool
}

// Watch notices what hints at a wrong mapping, though no record is refused: fields without a
// column, columns without a value, times in another unit, and documents that are stored as strings.
// It serves one goroutine and one table, during one reading of a batch.
type Watch struct {
	columns []Watched
	// empty lists the columns that have had no value. bare lists those that take a number for
	// a time though they have no unit.
	empty, bare []int
	// quoting lists the JSON columns that store text as a string by default.
	quoting []int
	rows    int64
	found   record.Findings
	// read holds the Reads of all columns.
	read map[string]bool
}

// NewWatch returns a Watch for rows of these columns.
func NewWatch(columns []Watched) *Watch {
	w := &Watch{columns: columns, read: map[string]bool{}}
	for i, c := range columns {
		if c.Rest { // it is meant to be empty
			w.found.Rest = c.Name
			continue
		}
		w.empty = append(w.empty, i)
		for _, name := range c.Reads {
			w.read[name] = true
		}
		if c.ClockDigits || ((c.Class == Time || c.Class == Local || c.Class == Date) && c.Rules.Unit == "" && !c.Rules.Strict) {
			w.bare = append(w.bare, i)
		}
		if c.Class == JSON && c.Rules.Strict && c.Rules.text.JSON == "" {
			w.quoting = append(w.quoting, i)
		}
	}
	return w
}

// Row looks at the values of a row that does not delete, before [Convert] has changed them.
func (w *Watch) Row(values []Value) {
	w.rows++
	empty := w.empty[:0]
	for _, i := range w.empty {
		if values[i].IsNil() {
			empty = append(empty, i)
		}
	}
	w.empty = empty
	for _, i := range w.quoting {
		if v := &values[i]; v.Class == Text && isDocument(v.Bytes) {
			w.found.NoteColumn(w.columns[i].Name, record.ColumnUse{QuotesDocuments: true})
		}
	}
	for _, i := range w.bare {
		n := values[i].Int
		switch v := &values[i]; v.Class {
		case Int:
		case Float:
			n = int64(v.Float)
		case Decimal:
			f, _ := SameFloat(v.Bytes)
			n = int64(f)
		default:
			continue
		}
		if w.columns[i].ClockDigits {
			w.found.NoteUnit(w.columns[i].Name, record.UnknownUnit)
		} else if unit := LikelyUnit(n); unit != "" && unit != Millis {
			w.found.NoteUnit(w.columns[i].Name, string(unit))
		}
	}
}

// isDocument reports whether text is a JSON object or list. Text such as 12 is probably meant as a string.
func isDocument(text []byte) bool {
	text = bytes.TrimSpace(text)
	return len(text) > 0 && (text[0] == '{' || text[0] == '[') && json.Valid(text)
}

// Reads tells whether an expression reads a field.
func (w *Watch) Reads(name []byte) bool { return w.read[string(name)] }

// Unused notes a field without a column of its name, unless an expression reads it.
func (w *Watch) Unused(name []byte) {
	if !w.Reads(name) {
		w.found.NoteUnused(name)
	}
}

// Misfit counts a value that has gone into the rest column, because its own cannot hold it.
func (w *Watch) Misfit(column int) {
	w.found.NoteColumn(w.columns[column].Name, record.ColumnUse{Misfits: 1})
}

// Report ends the Watch. Pass the context of Deliver, or one made from it.
func (w *Watch) Report(ctx context.Context) {
	empty := w.empty
	for i, c := range w.columns {
		filled := len(empty) == 0 || empty[0] != i
		if !filled {
			empty = empty[1:]
		}
		w.found.NoteColumn(c.Name, record.ColumnUse{Rows: w.rows, Filled: filled})
	}
	record.NoteFindings(ctx, &w.found)
}

// LikelyUnit returns the unit in which a number is a time between about 1980 and 2100, or "".
func LikelyUnit(n int64) Unit {
	const first, last, day = 315_532_800, 4_102_444_800, 86_400
	if n >= first/day && n <= last/day {
		return Days
	}
	for _, unit := range [...]Unit{Seconds, Millis, Micros, Nanos} {
		if n >= first && n <= last {
			return unit
		}
		n /= 1000
	}
	return ""
}

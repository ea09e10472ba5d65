package audited

import (
	"strings"

	"forebay/internal/readback"
)

// Firsts has the first record that gives each column a value. If its row has none, the column was
// probably added after the delivery. The zero value is ready to use.
type Firsts struct {
	known   map[int]bool
	columns map[readback.Origin][]int
}

// Knows tells whether a column has its record.
func (f *Firsts) Knows(column int) bool { return f.known[column] }

// Add sets the record of a column that has none.
func (f *Firsts) Add(column int, at readback.Origin) {
	if f.known == nil {
		f.known = map[int]bool{}
		f.columns = map[readback.Origin][]int{}
	}
	at.Stream.Receiver = strings.Clone(at.Stream.Receiver)
	at.Stream.Topic = strings.Clone(at.Stream.Topic)
	f.known[column] = true
	f.columns[at] = append(f.columns[at], column)
}

// At lists the columns that a record is the first to fill.
func (f *Firsts) At(at readback.Origin) []int { return f.columns[at] }

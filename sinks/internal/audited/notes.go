package audited

import (
	"fmt"
	"maps"
	"slices"

	"forebay/internal/readback"
	"forebay/internal/record"
)

// maxNotes bounds the sentences about one destination.
const maxNotes = 50

// Notes collects what a comparison leaves out. The zero value is ready to use.
type Notes struct {
	sentences  []string
	uncompared bool
	unstored   record.Findings
}

// Add adds a sentence, once.
func (n *Notes) Add(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if len(n.sentences) < maxNotes && !slices.Contains(n.sentences, text) {
		n.sentences = append(n.sentences, text)
	}
}

// Uncompared adds a sentence about values of records that were not compared in full.
func (n *Notes) Uncompared(format string, args ...any) {
	n.uncompared = true
	n.Add(format, args...)
}

// AddedLater explains a difference that [Firsts] has shown.
func (n *Notes) AddedLater(column string) {
	n.Add("Column %q is empty for the first record that has a value for it under the current mapping. "+
		"If the column was added later, that explains why older rows differ: use --since to start the audit after the change.", column)
}

// Unstored notes a field whose value has no column.
func (n *Notes) Unstored(field []byte) { n.unstored.NoteUnused(field) }

// Traits returns traits with only the notes, and what is unproved.
func (n *Notes) Traits() readback.Traits {
	t := readback.Traits{Notes: slices.Clone(n.sentences)}
	if n.uncompared {
		t.Unproved = append(t.Unproved, "values that cannot be compared")
	}
	if fields := slices.Sorted(maps.Keys(n.unstored.Unused)); len(fields) > 0 {
		t.Unproved = append(t.Unproved, "fields that are not stored")
		t.Notes = append(t.Notes, fmt.Sprintf("The table has no columns for the fields %q. Those values are not stored and were not compared.", fields))
	}
	return t
}

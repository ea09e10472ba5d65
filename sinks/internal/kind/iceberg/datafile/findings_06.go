package datafile

import "encoding/json"

// findings06 is the JSON that version 0.6 saved in a property of the table. It lists results of [column.ref].
type findings06 struct {
	// Resets lists the columns that upserts have reset.
	Resets []string `json:"resets"`
	// OtherKey is the table's key. It is set only if an event had a different key.
	OtherKey []string `json:"otherKey"`
}

// ImportNotices adds the notices that version 0.6 saved, as far as they still apply to the table, which may
// be nil. It ignores an unreadable text, because a warning must not block deliveries.
func (w *Writer) ImportNotices(saved string, table *Table) {
	var old findings06
	if table == nil || json.Unmarshal([]byte(saved), &old) != nil {
		return
	}
	b, err := w.layout.bind(table)
	if err != nil {
		return
	}
	f := w.findings
	for _, ref := range old.Resets {
		if c := b.columnWithBasis(b.basisOf(ref)); c != nil {
			f.set.Import(f.reset(b, c))
		}
	}
	if old.OtherKey != nil {
		f.set.Import(f.otherKey(b.basisOf(old.OtherKey...)))
	}
	f.review(b)
}

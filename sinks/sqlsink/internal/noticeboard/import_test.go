package noticeboard

import (
	"testing"

	"forebay/sinks/sqlsink/internal/sqlmodel"
)

func TestTheImportKeepsTheLatestNoteOfAFieldAndSkipsUnknownNotes(t *testing.T) {
	b := New(&sqlmodel.Layout{HasFields: true})
	notes := []string{`"t" "_id" 0 true`, `"t" "_id" 1 false`, `"t" "_id" 1 true`, `warning later 00 "t" "" ""`, `warning resets`, `{}`}
	b.Import(notes)
	if got := b.Set().Lasting(); len(got) != 1 || basisOf(got[0]) != (basis{Rivals: 1, Unaddable: true}) {
		t.Errorf("imported %+v", got)
	}
}

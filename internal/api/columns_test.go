package api

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/notice"
	"forebay/internal/record"
)

func TestColumnsOfAllLanesAreJoined(t *testing.T) {
	lane := func(unused string, columns map[string]record.ColumnUse) Lane {
		f := record.Findings{Columns: columns}
		f.NoteUnused([]byte(unused))
		return Lane{Leader: "n1", Sinks: []Sink{{Name: "orders", Configured: true, Columns: ShowColumns(f)}}}
	}
	status := Status{Lanes: []Lane{
		lane("b", map[string]record.ColumnUse{"at": {Rows: 1}, "note": {Rows: 1}}),
		lane("a\x1b", map[string]record.ColumnUse{"at": {Rows: 1, Filled: true, Unit: "s"}, "note": {Rows: 1}}),
		lane("b", map[string]record.ColumnUse{"at": {}, "note": {}}),
	}}
	want := SinkColumns{
		UnusedFields: []string{record.Private(`a\x1b`), record.Private("b")},
		AlwaysNil:    []string{"note"}, Units: map[string]string{"at": "s"},
	}
	if diff := cmp.Diff(want, ColumnsOf(status.Lanes)["orders"]); diff != "" {
		t.Error(diff)
	}
	found := Diagnose(status, nil)
	if len(found) != 1 || found[0].Severity != notice.Warning || !strings.Contains(found[0].Help, `unit = "s"`) {
		t.Errorf("want only the warning about the unit, got %+v", found)
	}
}

package planning

import (
	"testing"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

func TestFillingARowAllocatesNothing(t *testing.T) {
	l := &sqlmodel.Layout{HasFields: true, IsMapped: true}
	f := NewFiller(l, FieldTable(l, "t", &sqlmodel.Stored{Columns: []sqlmodel.StoredColumn{{Name: "user_id"}, {Name: "_topic"}, {Name: "other"}}}))
	fields := []typed.Field{{Name: []byte("userId"), Value: typed.OfText("u")}, {Name: []byte("unused")}}
	row := sinks.Row{Record: &sinks.Record{Topic: "t"}}
	var values []typed.Value
	allocations := testing.AllocsPerRun(10, func() {
		for n := range fields {
			row.Fields = fields[:n+1]
			values, _ = f.appendRow(values[:0], &row, false)
		}
	})
	if allocations > 0 || string(values[0].Bytes) != "u" {
		t.Errorf("%v allocations for %v", allocations, values)
	}
}

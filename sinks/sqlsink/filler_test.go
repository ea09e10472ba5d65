package sqlsink

import (
	"strings"
	"testing"

	"forebay/internal/typed"
	"forebay/sinks"
)

func TestFillingARowAllocatesNothing(t *testing.T) {
	l := &layout{fields: true, mapped: true}
	f := newFiller(l, l.fieldTable("t", &Stored{Columns: []StoredColumn{{Name: "user_id"}, {Name: "_topic"}, {Name: "other"}}}))
	fields := []typed.Field{{Name: []byte("userId"), Value: typed.OfText("u")}, {Name: []byte("unused")}}
	row := sinks.Row{Record: &sinks.Record{Topic: "t"}}
	var values []Value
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

func TestVersionAndIgnoreDuplicatesNeedAnUpsert(t *testing.T) {
	for want, target := range map[string]Target{
		`version: requires mode = "upsert"`:          {Mode: Insert, Version: "v"},
		`ignoreDuplicates: requires mode = "upsert"`: {Mode: Insert, IgnoreDuplicates: true},
		`remove one of the two settings`:             {Mode: Upsert, Version: "v", IgnoreDuplicates: true},
		`part of the key`:                            {Mode: Upsert, Version: "v", Key: []string{"V"}},
	} {
		if errs := target.checkMode(true); len(errs) != 1 || !strings.Contains(errs[0].Error(), want) {
			t.Errorf("got %v, want %q", errs, want)
		}
	}
}

package sqlsink

import (
	"testing"

	"forebay/sinks/internal/mapped"
	"forebay/sinks/mapping"
)

func TestOriginFindsColumnsByTheirExpressions(t *testing.T) {
	p, err := mapping.Compile(mapping.Config{Columns: []mapping.Column{
		{Name: "offset", Value: "offset + 1"},
		{Name: "o", Value: " (offset) "},
		{Name: "topic", Value: `"topic"`},
		{Name: "p", Value: "partition"},
		{Name: "site", Value: "receiver"},
	}})
	if err != nil {
		t.Fatal(err)
	}
	want := origin{receiver: 4, topic: -1, partition: 3, offset: 1}
	if got := (&layout{described: mapped.Describe(p), mapped: true}).origin(); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := new(layout).origin(); !got.hasOffsets() || !got.prefixed {
		t.Errorf("the default columns give %+v", got)
	}
}

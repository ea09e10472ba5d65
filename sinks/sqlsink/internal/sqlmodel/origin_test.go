package sqlmodel

import (
	"testing"

	"forebay/sinks/internal/audited"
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
	want := audited.Origin{Receiver: 4, Topic: -1, Partition: 3, Offset: 1}
	if got := (&Layout{Mapping: mapped.Describe(p), IsMapped: true}).OriginIn(nil); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := new(Layout).OriginIn(nil); !got.HasOffsets() || !got.Prefixed {
		t.Errorf("the default columns give %+v", got)
	}
}

func TestAListedOriginColumnPrecedesTheAddedOne(t *testing.T) {
	p, err := mapping.Compile(mapping.Config{Fields: "json", Columns: []mapping.Column{{Name: "o", Value: "offset"}}})
	if err != nil {
		t.Fatal(err)
	}
	l := &Layout{Mapping: mapped.Describe(p), IsMapped: true}
	listed := Column{Name: "o"}
	listed.binding.Expression = "offset"
	got := l.OriginIn([]Column{listed, {Name: "_topic"}, {Name: "_PARTITION"}, {Name: "_offset"}})
	if want := (audited.Origin{Receiver: -1, Topic: 1, Partition: 2, Offset: 0, Prefixed: true}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

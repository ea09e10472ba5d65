package store_test

import (
	"context"
	"slices"
	"testing"

	"forebay/internal/notice"
	"forebay/sinks/format"
	"forebay/sinks/store"
)

// foreignInspector is a store of another module, which knows only the released interface.
type foreignInspector struct{ store.Store }

func (foreignInspector) Inspect(context.Context) error { return nil }
func (foreignInspector) Notices() []string             { return []string{"the bucket is public"} }

func TestTheNoticesOfAnInspectorHaveTheGeneralCode(t *testing.T) {
	form, err := format.New(format.Config{})
	if err != nil {
		t.Fatal(err)
	}
	s := store.New(store.Config{Store: foreignInspector{}, Format: form})
	want := []notice.Notice{{Code: notice.SinkDestination, Message: "the bucket is public"}}
	if got := s.NoticeSet().List(); !slices.Equal(got, want) || !slices.Equal(s.Notices(), notice.Texts(want)) {
		t.Errorf("the notices are %q and %q", got, s.Notices())
	}
}

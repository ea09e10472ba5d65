package stdout

import (
	"context"
	"strings"
	"testing"

	"forebay/sinks"
	"forebay/sinks/lines"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
)

func TestTheLinesOfARecordAreRefusedTogether(t *testing.T) {
	mapper, err := mapping.Compile(mapping.Config{Each: `split(value, ",")`})
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	s, err := New(Config{Writer: &out, Encoding: lines.UTF8, Mapper: mapper})
	if err == nil {
		err = s.Open(t.Context(), sinktest.Identity(1, 1))
	}
	if err != nil {
		t.Fatal(err)
	}
	recs, refused := []sinks.Record{{Value: []byte("lost,\xff")}, {Offset: 1, Value: []byte("a,b")}}, 0
	err = s.Deliver(t.Context(), sinktest.NewBatch(1, 1, recs), func(_ context.Context, list []sinks.Refusal) error {
		refused = len(list)
		return nil
	})
	if got := out.String(); err != nil || refused != 1 || strings.Count(got, "\n") != 2 || strings.Contains(got, "lost") {
		t.Errorf("%d refused, error %v, lines:\n%s", refused, err, got)
	}
}

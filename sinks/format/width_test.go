package format_test

import (
	"fmt"
	"strings"
	"testing"

	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/sinktest"
)

func TestTheRowsOfARecordCountWithTheMembersOfTheirStructs(t *testing.T) {
	var members []string
	for i := range 1000 {
		members = append(members, fmt.Sprintf("m%d: INT64", i))
	}
	f := newFormat(t, format.Config{
		Format: format.Parquet,
		Mapper: compile(t, sinks.Mapping{Fields: "json", Each: "json(value)", Columns: []sinks.Column{{Name: "s"}}}),
		Layout: format.Layout{Types: map[string]string{"s": "STRUCT<" + strings.Join(members, ",") + ">"}},
	})
	recs := recordsOf("["+strings.Repeat("{},", 80_000)+"{}]", `[{"s":{"m1":1}},{}]`)
	_, refused := write(t, f, sinktest.NewBatch(1, 1, recs))
	if len(refused) != 1 || !strings.Contains(refused[0].Reason, "send fewer items") {
		t.Fatalf("the refusals are %v", refused)
	}
	var expected readback.Expected
	must(t, f.ReadBack(nil).Expect(t.Context(), &recs[0], &expected))
	if !expected.Refused {
		t.Error("an audit expects the rows of the refused record")
	}
}

package bulk

import (
	"encoding/json"
	"math/big"
	"testing"
	"time"

	"pgregory.net/rapid"

	"forebay/sinks"
)

// The tests of package webhook cover the delivery.

func TestEveryDecimalBecomesTheSameNumberInJSON(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringMatching(`[+-]?([019]{1,4}\.?|[019]{0,3}\.[019]{1,3})([eE][+-]?[0-9])?`).Draw(t, "number")
		out := AppendNumber(nil, []byte(text))
		want, _ := new(big.Rat).SetString(text)
		if got, _ := new(big.Rat).SetString(string(out)); !json.Valid(out) || got.Cmp(want) != 0 {
			t.Fatalf("%s gives %s", text, out)
		}
	})
}

func TestSplitLosesNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text, joined := rapid.StringMatching(`[a{}]{0,9}`).Draw(t, "template"), ""
		parts, err := Split(text)
		for _, part := range parts {
			joined += part.Text + "{" + part.Name + "}"
		}
		if err == nil && joined != text+"{}" {
			t.Fatalf("%s gives %v", text, parts)
		}
	})
}

func TestTimesInTemplates(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		row := &sinks.Row{Record: &sinks.Record{Timestamp: rapid.Int64().Draw(t, "timestamp")}}
		for name, layout := range map[string]string{"day": time.DateOnly, "year": "2006", "month": "01", "dayOfMonth": "02", "hour": "15", "minute": "04"} {
			source, _ := sourceOf(name, nil)
			got, _ := source(nil, row)
			if want := time.UnixMilli(row.Record.Timestamp).UTC().Format(layout); string(got) != want {
				t.Fatalf("{%s} gives %s, want %s", name, got, want)
			}
		}
	})
}

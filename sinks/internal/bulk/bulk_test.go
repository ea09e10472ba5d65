package bulk

import (
	"encoding/json"
	"math/big"
	"testing"

	"pgregory.net/rapid"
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

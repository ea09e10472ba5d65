package bulk

import (
	"encoding/json"
	"math/big"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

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

func TestRetryAfter(t *testing.T) {
	for header, want := range map[string]time.Duration{
		"": 0, "soon": 0, "-1": 0, "NaN": 0, "3": 3 * time.Second, "0.5": time.Second / 2, "120": 2 * time.Minute,
		"1e30": maxPause, "Sat, 01 Jan 2000 00:00:07 GMT": 7 * time.Second,
	} {
		synctest.Test(t, func(t *testing.T) {
			var p pause
			began := time.Now()
			p.obey(&StatusError{Code: http.StatusRequestEntityTooLarge, Header: http.Header{"Retry-After": {header}}})
			for err := p.await(t.Context()); err != nil; err = p.await(t.Context()) {
				if want <= quietPause || VerdictOf(err) != Failed || !strings.Contains(err.Error(), "Retry-After") {
					t.Fatalf("%q gives %v", header, err)
				}
				<-time.After(time.Second)
			}
			if got := time.Since(began); got != want {
				t.Errorf("%q holds requests for %v, want %v", header, got, want)
			}
		})
	}
}

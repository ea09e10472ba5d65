package mapping

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/record"
)

func valued(value string) *record.Record {
	rec := sample()
	rec.Value = []byte(value)
	return rec
}

// gives checks the results of expressions over one value.
func gives(t *testing.T, value string, want map[string]any) {
	t.Helper()
	for source, want := range want {
		got, err := eval(t, source, valued(value))
		if d := cmp.Diff(want, got); err != nil || d != "" {
			t.Errorf("%s: error %v, -want +got:\n%s", source, err, d)
		}
	}
}

func TestAggregatesOfMixedNumbers(t *testing.T) {
	for _, tc := range []struct {
		source, kind string
		want         any
	}{
		{`max(1, 2.5)`, "float", 2.5},
		{`max(0, float(value))`, "float", 1.5},
		{`min(offset, float(value), 7)`, "float", 1.5},
		{`max(offset, 1)`, "int", int64(42)},
		{`mean(1, 2)`, "float", 1.5},
		{`median(1, 2)`, "float", 1.5},
		{`median(offset, 1, 2.5)`, "float", 2.5},
		{`mean([1, 2.5], 1)`, "float", 1.5},
		{`max(1, json(value))`, "any", 1.5},
		{`min([3, 2.5])`, "any", 2.5},
		{`max(1, 2.5) + 1`, "float", 3.5},
		{`let m = mean(1, 2); m * 3`, "float", 4.5},
		{`max(1, 2.5) == 2`, "bool", false},
		{`mean(1, 3) == 2`, "bool", true},
		{`[1, 2.5] | max()`, "any", 2.5},
		{`::max(1, 2.5)`, "float", 2.5},
		{`max([])`, "any", nil},
		{`sum([1, 2.5])`, "any", 3.5},
		{`sum(1..3, # * 0.5)`, "float", 3.0},
		{`sum(1..3)`, "int", int64(6)},
		{`sum(1..3, sum(1..#, #))`, "int", int64(10)},
		{`sum(json("[]"), #)`, "any", int64(0)},
		{`abs(-offset)`, "int", int64(42)},
		{`abs(-float(value))`, "float", 1.5},
	} {
		p, err := Compile(Config{Columns: []Column{{Name: "c", Value: tc.source}}})
		if err != nil {
			t.Errorf("%s: %v", tc.source, err)
			continue
		}
		if got := p.Kinds()[0]; got != tc.kind {
			t.Errorf("%s is of kind %s, want %s", tc.source, got, tc.kind)
		}
		gives(t, "1.5", map[string]any{tc.source: tc.want})
	}
	if got, err := eval(t, `max(value)`, valued("1.5")); err == nil || !strings.Contains(err.Error(), "convert text with") {
		t.Errorf("max of text gave %v, %v", got, err)
	}
}

func TestWholeNumbersNeverWrap(t *testing.T) {
	rec := valued(`{"hi":9223372036854775807,"lo":-9223372036854775808,"big":9223372036854775808}`)
	for _, source := range []string{
		`hi + 1`, `lo - 1`, `hi * 2`, `lo * -1`, `-lo`, `abs(lo)`, `0 - lo`, `sum([hi, 1])`, `sum([lo, -1], #)`, `sum(1..2, hi)`,
		`sum(map(1..2, hi))`, `[hi, hi] | sum()`, `reduce([hi, 1], #acc + #)`, `bitshl(hi, 1)`, `bitshl(1, 63)`, `bitshl(1, 64)`,
		`value[0] * hi`, `bytes(value)[0] + hi`, `max(hi, 0.5) + 1`, `int(float(hi))`, `int(round(hi))`, `scaled(hi, 1)`,
		`int("9223372036854775808")`, `int(json(value).big)`, `9223372036854775807 + 1`, `-(-9223372036854775807 - 1)`,
		`sum(9223372036854775806..9223372036854775807)`, `sum([9223372036854775807, 1])`, `::abs(lo)`,
	} {
		for _, declare := range []string{`let hi = json(value).hi; let lo = json(value).lo; `, `let hi = int(json(value).hi); let lo = int(json(value).lo); `} {
			for _, around := range []string{`%s`, `string(%s)`, `map(1..1, %s)[0]`} {
				whole := declare + fmt.Sprintf(around, source)
				if got, err := eval(t, whole, rec); err == nil || !strings.Contains(err.Error(), "does not fit in 64 bits") {
					t.Errorf("%s gave %v, %v", whole, got, err)
				}
			}
		}
	}
	for _, source := range []string{`len(json(value).lo..json(value).hi)`, `len(0..9223372036854775807)`} {
		if got, err := eval(t, source, rec); !errors.Is(err, ErrBudget) {
			t.Errorf("%s gave %v, %v", source, got, err)
		}
	}
	gives(t, string(rec.Value), map[string]any{
		`-value[0]`:                             int64(-'{'),
		`json(value).lo % -1`:                   int64(0),
		`len(json(value).hi..json(value).lo)`:   int64(0),
		`len(offset..offset + 2)`:               int64(3),
		`bitshl(-1, 63)`:                        int64(-1 << 63),
		`5 in json(value).lo..json(value).hi`:   true,
		`offset not in -5..5000000000`:          false,
		`2.5 in 1..offset or 2.0 in 3..offset`:  false,
		`2.0 in 1..offset and -1 in -3..offset`: true,
	})
}

func TestScaled(t *testing.T) {
	gives(t, "1.5119122", map[string]any{
		`scaled(value, 8)`:                   int64(151191220),
		`scaled(value, 0)`:                   int64(2),
		`scaled(json(value), 7)`:             int64(15119122),
		`scaled("-0.5", 0)`:                  int64(-1),
		`scaled("9.536743E-4", 8)`:           int64(95367),
		`scaled(-1, 9)`:                      int64(-1_000_000_000),
		`scaled("1e-2000000000", 2)`:         int64(0),
		`scaled("-9223372036854775808", 0)`:  int64(-1 << 63),
		`let scaled = 2; scaled * 3`:         int64(6),
		`let substring = "a"; substring[0:]`: "a",
	})
	for _, text := range []string{"", ".", "-", "1.2.3", "1e", "NaN", "0x10", " 1", "1,5", "--1", "1e2000000000"} {
		if got, err := eval(t, `scaled(value, 2)`, valued(text)); err == nil {
			t.Errorf("%q gave %v", text, got)
		}
	}
	if _, err := Compile(Config{Value: `string(scaled(value, 19))`}); err == nil || !strings.Contains(err.Error(), "places to be between 0 and 18") {
		t.Errorf("19 places: %v", err)
	}
	_, err := eval(t, `int(value)`, valued("1.5119122"))
	if err == nil || !strings.Contains(record.Redact(err.Error()), "use scaled(x, 0) to round it, or float(x) to keep the fraction") {
		t.Errorf("int of a decimal: %v", err)
	}
}

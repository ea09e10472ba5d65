package reader

import (
	"testing"

	"forebay/internal/typed"
)

func TestVersionsSortAsTheirValues(t *testing.T) {
	var how Comparison
	for _, ascending := range [][]string{
		{"-10", "-9.5", "-1.55", "-1.5", "-1", "-0.1", "0", "0.05", "0.5", "9", "9.5", "1e1", "10.5", "18446744073709551616"},
		{"1960-01-01T00:00:00Z", "2026-01-01T07:00:00+02:00", "2026-01-01T06:13:20Z", "2026-01-01T06:13:20.5Z"},
	} {
		last, _ := how.version(typed.Value{}, false)
		for _, text := range ascending {
			next, unordered := how.version(typed.OfText(text), false)
			if next <= last || unordered {
				t.Errorf("%s does not follow the value before it", text)
			}
			last = next
		}
	}
}

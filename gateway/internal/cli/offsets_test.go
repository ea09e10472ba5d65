package cli

import (
	"testing"
	"time"
)

func TestWhereOffsetsAreSetTo(t *testing.T) {
	now := time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	for typed, want := range map[string]string{
		"0": "0", "Latest": "Latest", "90m": "2026-01-31T10:30:00Z", "2026-01-31T13:00:00+01:00": "2026-01-31T13:00:00+01:00",
		"": "", "-1": "", "-2h": "", "2026-01-31T13:00:00": "",
	} {
		if got, err := targetOf(typed, now); got != want || (err != nil) != (want == "") {
			t.Errorf("--to %q gives %q, %v; want %q", typed, got, err, want)
		}
	}
}

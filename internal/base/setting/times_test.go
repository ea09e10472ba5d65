package setting

import (
	"strings"
	"testing"
	"time"
)

var noon = time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)

// timeCases maps a text to its time in UTC, or to "" if it is refused.
var timeCases = map[string]string{
	"2026-01-31T10:00:00Z":        "2026-01-31T10:00:00Z",
	"2026-01-31T10:00:00.5+02:00": "2026-01-31T08:00:00.5Z",
	" 2026-01-31t10:00z ":         "2026-01-31T10:00:00Z",
	"2026-01-31 10:00:00.123-05":  "2026-01-31T15:00:00.123Z",
	"2026-01-30":                  "2026-01-30T00:00:00Z",
	"90m":                         "2026-01-31T10:30:00Z",
	"-2h":                         "2026-01-31T10:00:00Z",
	"2h ago":                      "2026-01-31T10:00:00Z",
	"2d":                          "2026-01-29T12:00:00Z",
	"1d12h":                       "2026-01-30T00:00:00Z",
	"0s":                          "2026-01-31T12:00:00Z",

	"2026-01-31T10:00:00": "", "2026-02-30": "", "": "", "0": "", "42": "", "0-42": "", "ago": "", "d": "",
	"1.5d": "", "1d-2h": "", "--2h": "", "yesterday": "", "65536d": "", "65535d2000000h": "",
}

func TestParseTime(t *testing.T) {
	for text, want := range timeCases {
		at, err := ParseTime(text, noon)
		if got := at.UTC().Format(time.RFC3339Nano); (err != nil) != (want == "") || (err == nil && got != want) {
			t.Errorf("%q: got %s, %v, want %q", text, got, err, want)
		}
	}
}

// FuzzParseTime checks that a text is a fixed time, or a fixed distance into the past.
func FuzzParseTime(f *testing.F) {
	for text := range timeCases {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		at, err := ParseTime(text, noon)
		if err != nil {
			if !strings.Contains(err.Error(), TimeForms) {
				t.Fatalf("the error does not say what to write: %v", err)
			}
			return
		}
		later, err := ParseTime(text, noon.Add(time.Hour))
		if moved := later.Sub(at); err != nil || (moved != 0 && (moved != time.Hour || at.After(noon))) {
			t.Fatalf("%q is %v, and an hour later %v, %v", text, at, later, err)
		}
	})
}

package setting

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// TimeForms describes what ParseTime reads, for messages.
const TimeForms = "a time such as 2026-01-31T12:00:00Z, a date such as 2026-01-31 (UTC), or a duration before now such as 90m or 2d"

// ParseTime reads RFC 3339, a date, or a duration before now. A date begins at midnight in UTC. A
// time of day needs its zone, because a guess could be hours off.
func ParseTime(text string, now time.Time) (time.Time, error) {
	text = strings.TrimSpace(text)
	spelled := strings.Replace(strings.ToUpper(text), " ", "T", 1)
	for _, layout := range []string{time.RFC3339Nano, "2006-01-02T15:04Z07:00", "2006-01-02T15:04:05Z07", time.DateOnly} {
		if at, err := time.Parse(layout, spelled); err == nil {
			return at, nil
		}
	}
	if ago, ok := parseAgo(text); ok {
		return now.Add(-ago), nil
	}
	return time.Time{}, fmt.Errorf("invalid time %q: expected %s", text, TimeForms)
}

// parseAgo reads a duration such as "90m", "1d12h", "-2h" or "2h ago".
func parseAgo(text string) (ago time.Duration, ok bool) {
	text = strings.TrimSpace(strings.TrimSuffix(strings.TrimPrefix(text, "-"), "ago"))
	if number, rest, found := strings.Cut(text, "d"); found {
		days, err := strconv.ParseUint(number, 10, 16)
		if err != nil {
			return 0, false
		}
		ago, text = time.Duration(days)*24*time.Hour, cmp.Or(rest, "0s")
	}
	d, err := time.ParseDuration(text)
	return ago + d, err == nil && text != "0" && d >= 0 && ago+d >= 0
}

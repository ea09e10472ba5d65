package aging

import (
	"strings"
	"testing"
	"time"

	"forebay/gateway/internal/config"
	"forebay/internal/record"
	"forebay/sinks"
)

func TestAges(t *testing.T) {
	now := time.Date(2027, 1, 31, 12, 0, 0, 0, time.UTC)
	fields := &sinks.Mapping{Fields: "json"}
	seconds := &sinks.Mapping{Fields: "json", Columns: []sinks.Column{{Name: "paid_at", Type: "timestamp", Unit: "s"}}}
	events := &sinks.Mapping{Unwrap: "debezium"}
	for name, c := range map[string]struct {
		mapping   *sinks.Mapping
		value     string
		timestamp int64
		want      Age
		warning   string
	}{
		"an old timestamp":        {timestamp: now.AddDate(0, 0, -30).UnixMilli() - 1, want: Expired},
		"a timestamp at the edge": {timestamp: now.AddDate(0, 0, -30).UnixMilli()},
		"no timestamp":            {timestamp: -1},
		"an old text":             {mapping: fields, value: `{"paid_at":"2027-01-01T12:59:59+01:00"}`, want: Expired},
		"a recent text":           {mapping: fields, value: `{"paid_at":"2027-01-01 12:00:01"}`, timestamp: 1},
		"a date":                  {mapping: fields, value: `{"paidAt":"2027-01-01"}`, want: Expired},
		"null":                    {mapping: fields, value: `{"paid_at":null}`},
		"another field":           {mapping: fields, value: `{"payed_at":"2020-01-01"}`, want: Unstated, warning: "spelling"},
		"a number without a unit": {mapping: fields, value: `{"paid_at":1801000000}`, warning: "not a time"},
		"recent seconds":          {mapping: seconds, value: `{"paid_at":1801000000}`},
		"old seconds":             {mapping: seconds, value: `{"paid_at":1701000000}`, want: Expired},
		"a refused record":        {mapping: fields, value: `{`, want: Unstated},
		"an event":                {mapping: events, value: `{"op":"c","after":{"paid_at":"2020-01-01"},"source":{}}`, want: Expired},
		"a delete":                {mapping: events, value: `{"op":"d","before":{"paid_at":"2020-01-01"},"source":{}}`, want: Unstated},
	} {
		t.Run(name, func(t *testing.T) {
			settings := &config.Sink{ExpiresAfter: config.Duration(30 * 24 * time.Hour), Mapping: c.mapping}
			if c.mapping != nil {
				settings.ExpiresBy = "paid_at"
			}
			clock, err := NewClock(t.Context(), settings, RuleOf(settings, now))
			if err != nil {
				t.Fatal(err)
			}
			got, err := clock.AgeOf(t.Context(), &record.Record{Value: []byte(c.value), Timestamp: c.timestamp})
			if err != nil || got != c.want {
				t.Errorf("got the age %d and %v, want %d", got, err, c.want)
			}
			if warning := clock.Warning(); !strings.Contains(warning, c.warning) || (warning == "") != (c.warning == "") {
				t.Errorf("got the warning %q, want %q", warning, c.warning)
			}
		})
	}
}

package mapping

import (
	"errors"
	"fmt"
	"time"

	"forebay/internal/typed"
	"forebay/sinks/mapping/internal/budget"
	"forebay/sinks/mapping/internal/notation"
	"forebay/sinks/mapping/internal/reason"
)

// parseTime implements parseTime(text[, layout]), and returns milliseconds since 1970. Without a
// layout, it accepts the same formats as a column. A time without a zone is interpreted in the
// mapping's zone, regardless of the machine's.
func (r *evaluation) parseTime(a ...any) (any, error) {
	if a[0] == nil {
		return r.gotNil("parseTime", "text")
	}
	s, err := r.asText("parseTime", a[0])
	if err != nil {
		return nil, err
	}
	if len(a) == 1 {
		return r.usualTime(s)
	}
	text := a[1].(string)
	if err := r.account.PayWork(len(text) / budget.ReadUnit); err != nil {
		return nil, err
	}
	if text != r.layout.Text {
		if notation.SpelledZone(text) != "" {
			return nil, errors.New("parseTime(…): the layout contains a time zone abbreviation: " + notation.ZoneAdvice)
		}
		r.layout = notation.NewLayout(text)
	}
	// A time of day alone needs no year, so the warning from compilation is enough for it.
	needsYear := r.layout.HasDay || !r.findings.YearlessLayout
	if needsYear && !r.layout.HasYear {
		r.yearless = true
	}
	return r.timeIn(&r.layout, s)
}

func (r *evaluation) usualTime(s string) (ms int, err error) {
	if v, ok := typed.ParseTime(typed.OfText(s).Bytes); ok {
		return r.millisOf(&v, s)
	}
	// Go accepts slightly more than RFC 3339, such as an hour of one digit.
	if t, err := time.ParseInLocation(time.RFC3339Nano, s, time.UTC); err == nil {
		return int(t.UnixMilli()), nil
	}
	return 0, fmt.Errorf("parseTime(%s): not in a recognized format such as 2006-01-02T15:04:05Z: use parseTime(text, layout)", reason.Quote(s))
}

func (r *evaluation) timeIn(l *notation.Layout, s string) (ms int, err error) {
	t, err := time.ParseInLocation(l.Text, s, time.UTC)
	if err != nil {
		shown := l.Text
		if !r.findings.Literals[shown] {
			shown = reason.Quote(shown)
		}
		return 0, fmt.Errorf("parseTime(%s): does not match the layout %s", reason.Quote(s), shown)
	}
	// Go treats an unknown abbreviation as UTC. It does so for GMT+3 too.
	zone, _ := t.Zone()
	isUTC := zone == "UTC" || zone == "GMT" || zone == "+00"
	if !l.HasOffset && !isUTC {
		return 0, fmt.Errorf("parseTime(…): the offset of the time zone %s is unknown: %s", reason.Quote(zone), notation.ZoneAdvice)
	}
	if l.HasZone || !l.HasYear {
		return int(t.UnixMilli()), nil
	}
	return r.millisOf(&typed.Value{Class: typed.Local, Int: t.UnixMicro()}, s)
}

// millisOf interprets a time in the mapping's zone, as a column would. s is the original text, for
// errors.
func (r *evaluation) millisOf(v *typed.Value, s string) (int, error) {
	if v.IsInfinite() {
		return 0, errors.New("parseTime(…): cannot convert an infinite time to milliseconds: pass the text to the column without parseTime")
	}
	if err := typed.Convert(&typed.Type{Class: typed.Time, AnyYear: true}, &r.rules, v); err != nil {
		return 0, fmt.Errorf("parseTime(%s): %w", reason.Quote(s), err)
	}
	return int(v.Time().UnixMilli()), nil
}

// inYearZero reports whether a number is a time that was parsed with a layout without a year. An
// offset may have shifted such a time by up to a day.
func (r *evaluation) inYearZero(ms int64) bool {
	const day = 86_400_000
	const start = -62_167_219_200_000
	return r.yearless && ms >= start-day && ms < start+367*day
}

// formatTime formats milliseconds since 1970 in UTC. The default layout is RFC 3339 with
// milliseconds.
func (r *evaluation) formatTime(a ...any) (any, error) {
	if a[0] == nil {
		return r.gotNil("formatTime", "milliseconds")
	}
	layout := "2006-01-02T15:04:05.000Z07:00"
	if len(a) == 2 {
		layout = a[1].(string)
	}
	ms := int64(a[0].(int))
	if r.inYearZero(ms) && notation.HasYear(layout) {
		return nil, errors.New(notation.YearAdvice)
	}
	return time.UnixMilli(ms).UTC().Format(layout), nil
}

package mapping

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"forebay/internal/typed"
)

// zoneAdvice says how to parse a time that has a zone abbreviation.
const zoneAdvice = `replace the abbreviation with its offset, as in replace(text, "EDT", "-0400"), and write -0700 in the layout`

// parseTime returns the milliseconds since 1970 of a text as columns take it, or in a layout of
// Go's time package. A time without a zone is in the mapping's, whatever the machine's zone.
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
	if err := r.payWork(len(text) / readUnit); err != nil {
		return nil, err
	}
	if text != r.layout.text {
		if spelledZone(text) != "" {
			return nil, errors.New("parseTime(…): the layout contains a time zone abbreviation: " + zoneAdvice)
		}
		r.layout = newLayout(text)
	}
	// A time of day alone needs no year, so a warning is enough.
	r.yearless = r.yearless || (!r.layout.year && (r.layout.day || !r.warnsOfYear))
	return r.timeIn(&r.layout, s)
}

func (r *evaluation) usualTime(s string) (ms int, err error) {
	if v, ok := typed.ParseTime(typed.OfText(s).Bytes); ok {
		return r.millisOf(&v, s)
	}
	// Go takes a little more than RFC 3339, such as an hour of one digit.
	if t, err := time.ParseInLocation(time.RFC3339Nano, s, time.UTC); err == nil {
		return int(t.UnixMilli()), nil
	}
	return 0, fmt.Errorf("parseTime(%s): not in a recognized format such as 2006-01-02T15:04:05Z: use parseTime(text, layout)", quoteBrief(s))
}

func (r *evaluation) timeIn(l *layout, s string) (ms int, err error) {
	t, err := time.ParseInLocation(l.text, s, time.UTC)
	if err != nil {
		shown := l.text
		if !r.literals[shown] {
			shown = quoteBrief(shown)
		}
		return 0, fmt.Errorf("parseTime(%s): does not match the layout %s", quoteBrief(s), shown)
	}
	// Go treats an unknown abbreviation as UTC. It does so for GMT+3 too.
	if zone, _ := t.Zone(); !l.offset && zone != "UTC" && zone != "GMT" && zone != "+00" {
		return 0, fmt.Errorf("parseTime(…): the offset of the time zone %s is unknown: %s", quoteBrief(zone), zoneAdvice)
	}
	if l.zoned || !l.year {
		return int(t.UnixMilli()), nil
	}
	return r.millisOf(&typed.Value{Class: typed.Local, Int: t.UnixMicro()}, s)
}

// millisOf places a time in the mapping's zone, as a column would. s is its text.
func (r *evaluation) millisOf(v *typed.Value, s string) (int, error) {
	if v.IsInfinite() {
		return 0, errors.New("parseTime(…): cannot convert an infinite time to milliseconds: pass the text to the column without parseTime")
	}
	if err := typed.Convert(&typed.Type{Class: typed.Time, AnyYear: true}, &r.rules, v); err != nil {
		return 0, fmt.Errorf("parseTime(%s): %w", quoteBrief(s), err)
	}
	return int(v.Time().UnixMilli()), nil
}

// inYearZero tells whether a number is a time that a layout without a year has made. An offset may
// have moved it by a day.
func (r *evaluation) inYearZero(ms int64) bool {
	const day, start = 86_400_000, -62_167_219_200_000
	return r.yearless && ms >= start-day && ms < start+367*day
}

// hasOffset tells whether a layout reads a numeric offset. That offset overrides any abbreviation.
func hasOffset(layout string) bool {
	return strings.Contains(layout, "-07") || strings.Contains(layout, "Z07")
}

// zones lists abbreviations that a layout might spell out. MST is not listed, because in a layout
// it stands for any abbreviation.
const zones = " ACDT ACST ADT AEDT AEST AKDT AKST ART AST AWST BRST BRT BST CAT CDT CEST CET CLST" +
	" CLT COT CST CT EAT EDT EEST EET EST ET GST HDT HKT HST ICT IDT IRST IST JST KST MDT MEST MESZ" +
	" MET MEZ MSD MSK MT MYT NDT NPT NST NZDT NZST PDT PHT PKT PST PT SAST SGT SST TRT WAT WEST WET" +
	" WIB WIT WITA "

// spelledZone returns an abbreviation that a layout has as literal text, or "". Go would match it
// letter by letter and treat the time as UTC.
func spelledZone(layout string) string {
	if hasOffset(layout) {
		return ""
	}
	for word := range strings.FieldsFuncSeq(layout, func(c rune) bool { return c < 'A' || c > 'Z' }) {
		if len(word) > 1 && strings.Contains(zones, " "+word+" ") {
			return word
		}
	}
	return ""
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
	if r.inYearZero(ms) && hasYear(layout) {
		return nil, errors.New(yearAdvice)
	}
	return time.UnixMilli(ms).UTC().Format(layout), nil
}

package notation

import (
	"strings"
	"time"
)

// Layout is a valid layout of parseTime, together with the parts of a time that it reads.
type Layout struct {
	Text string
	// HasOffset is true if the layout reads a numeric offset.
	HasOffset bool
	// HasZone is true if the layout specifies a time zone in any form.
	HasZone bool
	HasYear bool
	HasDay  bool
}

// NewLayout analyzes a layout of Go's time package.
func NewLayout(text string) Layout {
	l := Layout{Text: text, HasOffset: hasOffset(text), HasYear: HasYear(text), HasDay: HasDay(text)}
	namesZone := strings.Contains(text, "MST") || strings.Contains(text, "UTC") || strings.Contains(text, "GMT")
	l.HasZone = l.HasOffset || namesZone || strings.HasSuffix(text, "Z")
	return l
}

// HasYear reports whether a layout reads a year.
func HasYear(layout string) bool { return strings.Contains(layout, "06") }

// HasDay reports whether a layout reads a month, or a day of the month or of the year.
func HasDay(layout string) bool {
	var first time.Time
	return first.Format(layout) != first.AddDate(0, 0, 5*7).Format(layout)
}

// hasOffset reports whether a layout reads a numeric offset, which overrides any abbreviation.
func hasOffset(layout string) bool {
	return strings.Contains(layout, "-07") || strings.Contains(layout, "Z07")
}

// YearAdvice explains how to parse a time that has no year.
const YearAdvice = "the parseTime layout has no year, so the result is in the year 0: " +
	`add a year, as in parseTime(formatTime(timestamp, "2006 ") + text, "2006 Jan _2 15:04:05")`

// ZoneAdvice explains how to parse a time that has a time zone abbreviation.
const ZoneAdvice = `replace the abbreviation with its offset, as in replace(text, "EDT", "-0400"), and write -0700 in the layout`

// zones lists the abbreviations that a layout might contain as literal text. MST is not listed,
// because in a layout it is the placeholder for any abbreviation.
const zones = " ACDT ACST ADT AEDT AEST AKDT AKST ART AST AWST BRST BRT BST CAT CDT CEST CET CLST" +
	" CLT COT CST CT EAT EDT EEST EET EST ET GST HDT HKT HST ICT IDT IRST IST JST KST MDT MEST MESZ" +
	" MET MEZ MSD MSK MT MYT NDT NPT NST NZDT NZST PDT PHT PKT PST PT SAST SGT SST TRT WAT WEST WET" +
	" WIB WIT WITA "

// SpelledZone returns a time zone abbreviation that a layout contains as literal text, or "". Go
// would match such an abbreviation letter by letter, and would treat the time as UTC.
func SpelledZone(layout string) string {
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

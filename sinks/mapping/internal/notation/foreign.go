package notation

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"time"
)

// These lists contain the elements of other languages' layouts, each followed by its Go
// equivalent.
const (
	strftimeParts = ` %Y 2006 %y 06 %m 01 %-m 1 %d 02 %-d 2 %e _2 %j 002 %H 15 %I 03 %-I 3 %M 04 %S 05 %f 000000 %L 000` +
		` %p PM %b Jan %h Jan %B January %a Mon %A Monday %z -0700 %:z -07:00 %Z MST %F 2006-01-02 %T 15:04:05` +
		` %R 15:04 %D 01/02/06 %% % `
	javaParts = ` yyyy 2006 YYYY 2006 uuuu 2006 yy 06 YY 06 MMMM January MMM Jan MM 01 M 1 dd 02 DD 02 d 2 DDD 002` +
		` HH 15 H 15 hh 03 h 3 mm 04 m 4 ss 05 s 5 a PM EEEE Monday EEE Mon E Mon XXX Z07:00 XX Z0700 X Z07` +
		` xxx -07:00 xx -0700 x -07 Z -0700 ZZ -07:00 z MST zzz MST T T `
)

var (
	strftimePart = regexp.MustCompile(`%[-:]?[A-Za-z%]`)
	javaPart     = regexp.MustCompile(`'[^']*'|y+|Y+|u+|M+|d+|D+|H+|h+|m+|s+|S+|E+|X+|x+|Z+|z+|[A-Za-z]`)
	javaSign     = regexp.MustCompile(`yy|YY|uuuu|(\b|[_dDT])(MM|HH|EEE)|\b(dd|hh|mm|ss)\b`)
	foreignYear  = regexp.MustCompile(`yyyy|YYYY|%Y`)
)

// CheckLayoutSyntax rejects a layout in the syntax of Java or strftime, which Go would treat as
// literal text. It accepts a layout that has such letters alongside Go's own elements, such as
// "yyyy=2006/MM=01".
func CheckLayoutSyntax(text string) error {
	hasParts := time.Date(1999, 11, 28, 9, 37, 48, 0, time.UTC).Format(text) != text
	if hasParts && (HasYear(text) || !foreignYear.MatchString(text)) {
		return nil
	}
	language, part, parts := "strftime", strftimePart, strftimeParts
	if !part.MatchString(text) {
		if !javaSign.MatchString(text) {
			return nil
		}
		language, part, parts = "Java", javaPart, javaParts
	}
	unknown := ""
	translated := part.ReplaceAllStringFunc(text, func(p string) string {
		_, rest, known := strings.Cut(parts, " "+p+" ")
		switch {
		case p[0] == '\'':
			return cmp.Or(p[1:len(p)-1], "'")
		case p[0] == 'S':
			return strings.Repeat("0", len(p))
		case !known:
			unknown = p
		}
		ours, _, _ := strings.Cut(rest, " ")
		return ours
	})
	if unknown != "" {
		return fmt.Errorf("the layout uses %s syntax, and Go layouts have no equivalent of %s: a Go layout is written as a fixed reference time, such as %q",
			language, unknown, time.DateTime)
	}
	return fmt.Errorf("the layout uses %s syntax: use the equivalent Go layout %q", language, translated)
}

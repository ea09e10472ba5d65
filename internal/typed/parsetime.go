package typed

import (
	"bytes"
	"math"
	"strings"
	"time"
)

// Microseconds in each unit.
const (
	second = 1_000_000
	minute = 60 * second
	hour   = 60 * minute
	day    = 24 * hour
)

// ParseTime reads a date, which a time of day and an offset may follow. It gives a Date, a Local
// or a Time. Digits beyond the microsecond are dropped. The infinities give a Time: see
// [Value.IsInfinite].
//
//	2024-06-10    2024-06-10 08:00       2024-06-10T08:00:00.123+0200
//	2024-06-10Z   2024-06-10T06:00:00Z   2024-06-10 08:00:00 +0200 CEST
func ParseTime(text []byte) (Value, bool) {
	class, n, _ := parseTime(text)
	return Value{Class: class, Int: n}, class != Null
}

// parseTime returns the class Null for text that is no time. offset is what it has subtracted from the
// written time of day.
func parseTime(text []byte) (_ Class, n, offset int64) {
	days, ok := parseDate(text)
	if !ok {
		class, n := parseInfinity(text)
		return class, n, 0
	}
	if text = text[len(time.DateOnly):]; len(text) == 0 {
		return Date, days, 0
	}
	if text[0]|0x20 != 't' && text[0] != ' ' {
		if _, ok := parseOffset(text); ok {
			return Date, days, 0
		}
		return Null, 0, 0
	}
	for text[0] == ' ' && len(text) > 1 && text[1] == ' ' {
		text = text[1:]
	}
	clock, text, ok := cutClock(text[1:], 2)
	switch {
	case !ok || clock >= day:
		return Null, 0, 0
	case len(text) == 0:
		return Local, days*day + clock, 0
	case len(text) == 1 && text[0] == 'Z':
		return Time, days*day + clock, 0
	}
	if offset, ok := parseOffset(text); ok {
		return Time, days*day + clock - offset, offset
	}
	return Null, 0, 0
}

func parseInfinity(text []byte) (Class, int64) {
	switch negative, word := cutSign(text); {
	case !strings.EqualFold(view(word), "infinity"):
		return Null, 0
	case negative:
		return Time, math.MinInt64
	}
	return Time, math.MaxInt64
}

// notTwo is above every number of two digits.
const notTwo = 100

// two reads two digits, or returns notTwo.
func two(text []byte, at int) int64 {
	if at+1 >= len(text) || text[at]-'0' > 9 || text[at+1]-'0' > 9 {
		return notTwo
	}
	return int64(text[at]-'0')*10 + int64(text[at+1]-'0')
}

// parseDate reads the first ten bytes as days since 1970.
func parseDate(text []byte) (days int64, ok bool) {
	if len(text) < len(time.DateOnly) || text[4] != '-' || text[7] != '-' {
		return 0, false
	}
	century, y, m, d := two(text, 0), two(text, 2), two(text, 5), two(text, 8)
	if century == notTwo || y == notTwo || m < 1 || m > 12 || d < 1 {
		return 0, false
	}
	y += 100 * century
	length := 30 + (m+m>>3)&1
	if m == 2 {
		length = 28
		if y%4 == 0 && (y%100 != 0 || y%400 == 0) {
			length = 29
		}
	}
	// Years begin in March here, so a leap day comes last. 400 more of them keep y positive.
	y += 400
	if m <= 2 {
		y, m = y-1, m+12
	}
	const before1970 = 719_469 + 146_097
	return 365*y + y/4 - y/100 + y/400 + (153*(m-3)+2)/5 + d - before1970, d <= length
}

// cutClock reads h:mm, h:mm:ss or h:mm:ss.fraction from the front of text.
func cutClock(text []byte, hourDigits int) (micros int64, rest []byte, ok bool) {
	hours, text := cutDigits(text)
	minutes := two(text, 1)
	if len(hours) == 0 || len(hours) > hourDigits || minutes > 59 || text[0] != ':' {
		return 0, nil, false
	}
	for _, c := range hours {
		micros = 10*micros + int64(c-'0')
	}
	micros, text = micros*hour+minutes*minute, text[3:]
	if len(text) == 0 || text[0] != ':' {
		return micros, text, true
	}
	seconds := two(text, 1)
	if seconds > 59 {
		return 0, nil, false
	}
	micros, text = micros+seconds*second, text[3:]
	if len(text) == 0 || (text[0] != '.' && text[0] != ',') {
		return micros, text, true
	}
	digits, text := cutDigits(text[1:])
	var fraction int64
	for i := range 6 {
		fraction *= 10
		if i < len(digits) {
			fraction += int64(digits[i] - '0')
		}
	}
	return micros + fraction, text, len(digits) > 0
}

// parseOffset reads Z, UTC, GMT, +02, +0200, +02:00 or +00:53:28. A zone's name may follow, as
// Java and Go print it. The offset makes that name needless.
func parseOffset(text []byte) (micros int64, ok bool) {
	text = bytes.TrimPrefix(text, []byte(" "))
	if i := bytes.IndexByte(text, '['); i > 0 && text[len(text)-1] == ']' {
		text = text[:i]
	} else if before, name, found := bytes.Cut(text, []byte(" ")); found && len(name) >= 3 && len(name) <= 5 {
		// Not "BC".
		if len(before) != len("+0200") {
			return 0, false
		}
		text = before
	}
	switch view(text) {
	case "Z", "z", "UTC", "GMT":
		return 0, true
	}
	negative, rest := cutSign(text)
	if len(rest) == len(text) || two(rest, 0) > 24 {
		return 0, false
	}
	micros, rest = two(rest, 0)*hour, rest[2:]
	for unit := int64(minute); unit >= second && len(rest) > 0; unit /= 60 {
		if rest[0] == ':' {
			rest = rest[1:]
		}
		if two(rest, 0) > 60 { // as package time has it
			return 0, false
		}
		micros, rest = micros+two(rest, 0)*unit, rest[2:]
	}
	if negative {
		micros = -micros
	}
	return micros, len(rest) == 0
}

// parseClock reads a time of day. It takes no offset but zero, because a Clock would lose it.
func parseClock(text []byte) (micros int64, ok bool) {
	micros, rest, ok := cutClock(text, 2)
	if len(rest) > 0 {
		offset, ok := parseOffset(rest)
		return micros, ok && offset == 0
	}
	return micros, ok
}

// parseInterval reads P1DT2H3M4.5S, 26:03:04.5 or 26h3m4.5s.
func parseInterval(text []byte) (micros int64, ok bool) {
	negative, rest := cutSign(text)
	if len(rest) > 0 && rest[0] == 'P' {
		micros, ok = parsePeriod(rest[1:])
	} else if micros, rest, ok = cutClock(rest, 9); !ok || len(rest) > 0 {
		d, err := time.ParseDuration(view(text))
		return d.Microseconds(), err == nil
	}
	if negative {
		micros = -micros
	}
	return micros, ok
}

// parsePeriod reads a duration of ISO 8601 after its P. Years and months have no fixed length, so
// they must be zero.
func parsePeriod(text []byte) (micros int64, ok bool) {
	letters, seconds := "YMWD", []int64{0, 0, 7 * day / second, day / second}
	for inDate := true; len(text) > 0; ok = true {
		if inDate && text[0] == 'T' {
			inDate, text, letters, seconds = false, text[1:], "HMS", []int64{3600, 60, 1}
		}
		end := bytes.IndexAny(text, letters)
		if end < 0 {
			return 0, false
		}
		i := strings.IndexByte(letters, text[end])
		n, exact, valid := floorScaled(text[:end], 6)
		part, fits := multiply(n, seconds[i])
		if !valid || !fits || (!exact && seconds[i] != 1) || (n != 0 && seconds[i] == 0) || (micros+part < micros) != (part < 0) {
			return 0, false
		}
		micros, text, letters, seconds = micros+part, text[end+1:], letters[i+1:], seconds[i+1:]
	}
	return micros, ok
}

package typed

import (
	"errors"
	"fmt"
	"math"
	"math/bits"
	"time"
)

const (
	// The first and the last microsecond of the years 1 to 9999.
	firstMicro = -62_135_596_800 * second
	lastMicro  = 253_402_300_800*second - 1
	// maxMicro is about 285,000 years. It leaves room in an int64 for an offset.
	maxMicro = 9e18
)

var errYears = errors.New("the time is outside the years 1 to 9999")

// IsInfinite tells whether the value is one of the infinities of Time, Local and Date.
func (v *Value) IsInfinite() bool {
	return (v.Int == math.MaxInt64 || v.Int == math.MinInt64) && (v.Class == Time || v.Class == Local || v.Class == Date)
}

func (v *Value) toTime(t *Type, r *Rules) error {
	switch v.Class {
	case Time, Local, Date:
		return v.place(t, r.Zone)
	case Text, Bytes:
		if class, n, offset := parseTime(v.Bytes); class != Null {
			if r.text.DropsOffsets && class == Time && t.Class != Time {
				class, n = Local, n+offset
			}
			v.Class, v.Int, v.Bytes = class, n, nil
			return v.place(t, r.Zone)
		}
		if !IsNumeral(v.Bytes) {
			return errors.New("the text is not an RFC 3339 time: use parseTime(text, layout)")
		}
	case Int, Float, Decimal:
	default:
		return v.misfit("the value is not a date or time")
	}
	was, unit := *v, r.Unit
	if unit == "" {
		unit = Millis
		if r.Strict || v.isString() || v.toInt(&Type{}, r) != nil {
			return errors.New("a numeric timestamp needs a unit" + was.proposeUnit(""))
		}
	}
	err := errYears
	if micros, ok := v.micros(unit); ok {
		*v = (Value{Class: Time, Int: micros})
		if unit == Days {
			v.Class = Local // days are those of the calendar, in any zone
		}
		if err = v.place(t, r.Zone); err == nil {
			return nil
		}
	}
	return fmt.Errorf("%w%s", err, was.proposeUnit(unit))
}

const anyUnit = `: set unit = "s", "ms", "us", "ns" or "days" in mapping.columns`

var unitWords = map[Unit]string{
	Seconds: "seconds", Millis: "milliseconds", Micros: "microseconds", Nanos: "nanoseconds", Days: "days",
}

// proposeUnit returns advice for a number that is no time in the unit that was tried.
func (v *Value) proposeUnit(tried Unit) string {
	n, _, _ := floorScaled(v.AppendText(nil), 0)
	switch likely := LikelyUnit(n); {
	case likely != "" && likely != tried:
		return fmt.Sprintf(": the number looks like %s, so set unit = %q in mapping.columns", unitWords[likely], likely)
	case tried == "":
		return anyUnit
	}
	return ""
}

// micros returns a number of units in microseconds, rounded down.
func (v *Value) micros(unit Unit) (micros int64, ok bool) {
	places, factor := 0, int64(1)
	switch unit {
	case Days:
		places, factor = 8, day
	case Seconds:
		places, factor = 6, second
	case Millis:
		places, factor = 3, 1000
	case Nanos:
		places = -3
		if v.Class == Int {
			return floorDiv(v.Int, 1000), true
		}
	}
	if v.Class == Int {
		return multiply(v.Int, factor)
	}
	var room [32]byte
	n, exact, ok := floorScaled(v.AppendText(room[:0]), places)
	if unit == Days {
		micros, fits := multiply(n, day/1e8)
		return micros, ok && exact && fits
	}
	return n, ok
}

// count undoes micros, for a column of whole numbers.
func (v *Value) count(unit Unit) error {
	if !v.Class.IsTemporal() || v.IsInfinite() {
		return v.misfit("the value is not an integer")
	}
	ok, per := true, int64(1)
	if v.Class == Date {
		if v.Int, ok = multiply(v.Int, day); !ok {
			return errRange
		}
	}
	switch unit {
	case "":
		return errors.New("converting a time to a number needs a unit" + anyUnit)
	case Days:
		per = day
	case Seconds:
		per = second
	case Millis:
		per = 1000
	case Nanos:
		v.Int, ok = multiply(v.Int, 1000)
	}
	if !ok || v.Int%per != 0 {
		return fmt.Errorf("the time cannot be represented as a 64-bit integer with unit = %q", unit)
	}
	v.Int /= per
	return nil
}

// floorScaled returns text × 10^places, rounded down. ok is false beyond maxMicro.
func floorScaled(text []byte, places int) (scaled int64, exact, ok bool) {
	n, ok := parseNumber(text)
	if !ok {
		return 0, false, false
	}
	n.exponent += places
	hi, lo, ok := n.magnitude()
	if !ok || hi != 0 || lo > maxMicro {
		return 0, false, false
	}
	_, after := n.size()
	scaled = int64(lo)
	if n.negative {
		scaled = -scaled - int64(min(after, 1))
	}
	return scaled, after == 0, true
}

// multiply takes a factor that is not negative. ok is false beyond maxMicro.
func multiply(n, factor int64) (product int64, ok bool) {
	hi, lo := bits.Mul64(uint64(max(n, -n)), uint64(factor))
	return n * factor, hi == 0 && lo <= maxMicro
}

func floorDiv(n, by int64) int64 { return n/by + (n%by)>>63 }

// place turns a Time, a Local or a Date into the one that the type has.
func (v *Value) place(t *Type, zone *time.Location) error {
	if v.IsInfinite() {
		v.Class = t.Class
		if !t.NonFinite {
			return errors.New("the time is infinite, which the column cannot store")
		}
		return nil
	}
	micros, ok := v.Int, v.Int >= -maxMicro && v.Int <= maxMicro
	if v.Class == Date {
		micros, ok = multiply(v.Int, day)
	}
	switch {
	case zone == nil || !ok:
	case v.Class == Time && t.Class != Time:
		micros += offsetAt(micros, zone)
	case v.Class != Time && t.Class == Time:
		var exists bool
		midnight := micros%day == 0 // it stands for the day's start, which some zones move
		if micros, exists = moment(micros, zone); !exists && !midnight {
			return fmt.Errorf("this local time does not exist in %s, because a clock change skips it: check mapping.timeZone", zone)
		}
	}
	if !ok || (!t.AnyYear && (micros < firstMicro || micros > lastMicro)) {
		return errYears
	}
	v.Class, v.Int = t.Class, micros
	if t.Class != Date {
		return t.checkPlaces(micros)
	}
	v.Int = floorDiv(micros, day)
	if t.Exact && micros%day != 0 {
		return errors.New("the value includes a time of day, which a date column would lose")
	}
	return nil
}

func (t *Type) checkPlaces(micros int64) error {
	if t.Exact && t.Places < 6 && micros%int64(math.Pow10(6-t.Places)) != 0 {
		return fmt.Errorf("the time has more than %d fractional digits: use a column with microsecond precision", t.Places)
	}
	return nil
}

func offsetAt(micros int64, zone *time.Location) int64 {
	_, seconds := time.UnixMicro(micros).In(zone).Zone()
	return int64(seconds) * second
}

// moment returns when the clocks of a zone first show a local time. If they skip it, the offset
// before the gap applies. time.Date promises neither.
func moment(local int64, zone *time.Location) (micros int64, exists bool) {
	before := offsetAt(local-day, zone)
	after := offsetAt(local-before, zone)
	if after != before && offsetAt(local-after, zone) == after {
		return local - after, true
	}
	return local - before, after == before
}

// toSpan gives a Clock or an Interval. No unit is usual for them, so a number always needs one.
func (v *Value) toSpan(t *Type, r *Rules) error {
	micros, ok := v.Int, v.Class == Clock || v.Class == Interval
	switch {
	case v.IsNumber() || (v.isString() && IsNumeral(v.Bytes)):
		if r.Unit == "" {
			return errors.New("a numeric time of day or interval needs a unit" + anyUnit)
		}
		if micros, ok = v.micros(r.Unit); !ok || (t.Class == Clock && (micros < 0 || micros > day)) {
			return fmt.Errorf("%w with unit = %q", errRange, r.Unit)
		}
	case v.isString() && t.Class == Clock:
		micros, ok = parseClock(v.Bytes)
	case v.isString():
		micros, ok = parseInterval(v.Bytes)
	}
	switch {
	case t.Class == Clock && (!ok || micros < 0 || micros > day):
		return v.misfit("the value is not a time of day without an offset, such as 13:14:15")
	case !ok:
		return v.misfit("the value is not an interval without months, such as PT1H30M or 01:30:00")
	}
	*v = Value{Class: t.Class, Int: micros}
	return t.checkPlaces(micros)
}

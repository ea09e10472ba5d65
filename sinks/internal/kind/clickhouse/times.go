package clickhouse

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"forebay/internal/typed"
)

// lastMilli is the last millisecond of the year 9999.
const lastMilli = 253_402_300_799_999

// appendMoment appends a time in a format that does not depend on the time zone of the server or
// the column.
func appendMoment(dst []byte, k *kind, r *typed.Rules, v *typed.Value) ([]byte, error) {
	var nanos int64
	if k.size > 6 {
		nanos = nanosOf(v, r.Unit)
	}
	target := k.Type
	// Debezium sends milliseconds for a column of this precision. A number that is too large for
	// milliseconds comes from a more precise source column.
	if v.Connect && k.size <= 3 && max(v.Int, -v.Int) <= lastMilli {
		target.Places = 3
	}
	if err := typed.Convert(&target, r, v); err != nil {
		return nil, err
	}
	at := v.Time().Add(time.Duration(nanos)).Truncate(time.Duration(math.Pow10(9 - k.size)))
	seconds := at.Unix()
	switch {
	case seconds < k.first || seconds > k.last:
		return nil, errRange
	case k.first == 0: // DateTime
		return strconv.AppendInt(dst, seconds, 10), nil
	case seconds < 1e9 || seconds >= 1e10: // only a number of ten digits is certain to be read as seconds
		return append(at.AppendFormat(append(dst, '"'), time.RFC3339Nano), '"'), nil
	}
	dst = strconv.AppendInt(append(dst, '"'), seconds, 10)
	point := len(dst)
	if k.size > 0 {
		dst = strconv.AppendInt(dst, 1e9+int64(at.Nanosecond()), 10)[:point+1+k.size]
		dst[point] = '.'
	}
	return append(dst, '"'), nil
}

// nanosOf returns the nanoseconds beyond the microsecond, which [typed.Convert] drops.
func nanosOf(v *typed.Value, unit typed.Unit) (nanos int64) {
	spelled := v.AppendText(make([]byte, 0, 40))
	if typed.IsNumeral(spelled) {
		places := 3 * slices.Index([]typed.Unit{typed.Nanos, typed.Micros, typed.Millis, typed.Seconds}, unit)
		if high, low, ok := typed.Unscaled(spelled, max(0, places)); ok && high == 0 && places >= 0 {
			return int64(low % 1000)
		}
		return 0
	}
	if point := bytes.IndexAny(spelled, ".,"); point >= 0 {
		for i, c := range spelled[point+1:] {
			if c < '0' || c > '9' || i == 9 {
				break
			}
			nanos += int64(c-'0') * int64(math.Pow10(8-i))
		}
	}
	return nanos % 1000
}

// noteZone notes a time without a zone that is read as UTC only by default, although its column has
// another time zone.
func (w *writer) noteZone(k *kind, r *typed.Rules, v *typed.Value) {
	if zone := cmp.Or(k.zone, w.zone); r.Zone == nil && !isUTC(zone) && lacksZone(v, r.Unit) {
		w.otherZone = zone
	}
}

func isUTC(zone string) bool {
	switch strings.TrimPrefix(zone, "Etc/") {
	case "UTC", "UCT", "GMT", "Universal", "Zulu":
		return true
	}
	return false
}

func lacksZone(v *typed.Value, unit typed.Unit) bool {
	switch v.Class {
	case typed.Text, typed.Bytes:
		if bytes.HasSuffix(v.Bytes, []byte("Z")) {
			return false
		}
		parsed, ok := typed.ParseTime(v.Bytes)
		return ok && parsed.Class != typed.Time
	case typed.Int:
		return unit == typed.Days || (v.Connect && unit == "")
	}
	return v.Class == typed.Local || v.Class == typed.Date
}

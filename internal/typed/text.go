package typed

import (
	"math"
	"strconv"
	"time"
)

// AppendText appends the value as text that [Convert] reads back.
func (v *Value) AppendText(dst []byte) []byte {
	if v.IsInfinite() {
		return append(appendSign(dst, v.Int < 0), "infinity"...)
	}
	switch v.Class {
	case Bool:
		return strconv.AppendBool(dst, v.Int == 1)
	case Int:
		return strconv.AppendInt(dst, v.Int, 10)
	case Float:
		if math.IsInf(v.Float, 0) {
			return append(appendSign(dst, v.Float < 0), "Infinity"...)
		}
		return strconv.AppendFloat(dst, v.Float, 'f', -1, 64)
	case Time:
		return v.Time().AppendFormat(dst, time.RFC3339Nano)
	case Local:
		return v.Time().AppendFormat(dst, "2006-01-02T15:04:05.999999")
	case Date:
		return time.Unix(v.Int*(day/second), 0).UTC().AppendFormat(dst, time.DateOnly)
	case Clock:
		return appendClock(dst, v.Int)
	case Interval:
		return appendPeriod(dst, v.Int)
	}
	return append(dst, v.Bytes...)
}

func appendSign(dst []byte, negative bool) []byte {
	if negative {
		return append(dst, '-')
	}
	return dst
}

// appendClock appends hh:mm:ss.fraction, with any number of hours.
func appendClock(dst []byte, micros int64) []byte {
	dst = appendSign(dst, micros < 0)
	n := uint64(max(micros, -micros))
	if n < 10*hour {
		dst = append(dst, '0')
	}
	return time.UnixMicro(int64(n%hour)).UTC().AppendFormat(strconv.AppendUint(dst, n/hour, 10), ":04:05.999999")
}

// appendPeriod appends a duration of ISO 8601. Each part has the sign, as PostgreSQL wants it.
func appendPeriod(dst []byte, micros int64) []byte {
	dst = append(dst, "PT"...)
	if hours := micros / hour; hours != 0 {
		dst = append(strconv.AppendInt(dst, hours, 10), 'H')
	}
	if minutes := micros % hour / minute; minutes != 0 {
		dst = append(strconv.AppendInt(dst, minutes, 10), 'M')
	}
	if rest := micros % minute; rest != 0 || micros == 0 {
		dst = append(strconv.AppendFloat(dst, float64(rest)/second, 'f', -1, 64), 'S')
	}
	return dst
}

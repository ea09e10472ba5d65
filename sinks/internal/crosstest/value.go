package crosstest

import (
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
)

const clockLayout = "15:04:05.999999"

var symbols = []string{"NONE", "RED", "GREEN"}

// value is a value of a record, independent of any format.
type value struct {
	*dataType
	null bool
	// spelled is a scalar as the manual spells it. Bytes are as they are.
	spelled string
	// extreme is true if some destinations have no column for the value, or for a part of it.
	extreme bool
	// parts has the elements of a list, the values of a map or the fields of a struct. keys goes with a map.
	parts []value
	keys  []string
}

// producer draws values.
type producer struct {
	*rand.Rand
	format *format
	rules  *rules
	// secrets has the hidden values that are too long to occur by chance.
	secrets []string
}

func (p *producer) draw(t *dataType, hidden bool) value {
	v := value{dataType: t}
	switch {
	case t.optional && p.IntN(4) == 0:
		v.null = true
	case t.kind == structure:
		for _, f := range t.fields {
			v.parts = append(v.parts, p.draw(f.dataType, hidden || p.rules.hides(f.id)))
		}
	case t.element != nil:
		keys := []string{"en", "De", "é x", "a-1"}
		for _, i := range p.Perm(len(keys))[:p.IntN(len(keys))] {
			v.keys, v.parts = append(v.keys, keys[i]), append(v.parts, p.draw(t.element, hidden))
		}
	case hidden:
		v.spelled = p.ordinary(t)
		p.noteSecret(v)
	case p.IntN(12) == 0 && p.format.restTakesMisfits && len(p.extremes(t)) > 0:
		v.spelled, v.extreme = pick(p.Rand, p.extremes(t)...), true
	case p.IntN(3) == 0:
		v.spelled = pick(p.Rand, edges(t)...)
	default:
		v.spelled = p.ordinary(t)
	}
	v.extreme = v.extreme || slices.ContainsFunc(v.parts, func(part value) bool { return part.extreme })
	return v
}

// noteSecret leaves out dates, of which there are too few.
func (p *producer) noteSecret(v value) {
	if len(v.spelled) >= 10 && v.kind != date {
		p.secrets = append(p.secrets, v.spelled)
	}
}

// ordinary draws a scalar from so many that it is unique, if its type allows that.
func (p *producer) ordinary(t *dataType) string {
	moment := time.UnixMicro(p.Int64N(4e15)).UTC()
	switch t.kind {
	case int32s:
		return fmt.Sprint(int32(p.Uint32()))
	case int64s:
		return fmt.Sprint(int64(p.Uint64()))
	case float32s:
		return strconv.FormatFloat(p.NormFloat64()*100, 'f', -1, 32)
	case float64s:
		return strconv.FormatFloat(p.NormFloat64()*1e6, 'f', -1, 64)
	case decimal:
		digits := pick(p.Rand, "", "-")
		for range t.digits {
			digits += fmt.Sprint(p.IntN(10))
		}
		return scaled(digits, t.places)
	case text:
		return fmt.Sprintf("text-%016x", p.Uint64())
	case blob:
		return fmt.Sprintf("\xff\x00%016x", p.Uint64())
	case date:
		return moment.Format(time.DateOnly)
	case clock:
		return moment.Format(clockLayout)
	case millis:
		return moment.Truncate(time.Millisecond).Format(time.RFC3339Nano)
	case micros:
		return moment.Format(time.RFC3339Nano)
	case uuid:
		return fmt.Sprintf("%08x-12d3-4456-a456-%012x", p.Uint32(), p.Uint64()>>16)
	}
	return pick(p.Rand, edges(t)...)
}

// edges lists the awkward values that every destination must store in a column.
func edges(t *dataType) []string {
	switch t.kind {
	case boolean:
		return []string{"true", "false"}
	case int32s:
		return []string{"0", "-1", fmt.Sprint(math.MinInt32), fmt.Sprint(math.MaxInt32)}
	case int64s:
		return []string{"0", "1", "9007199254740993", fmt.Sprint(math.MinInt64), fmt.Sprint(math.MaxInt64)}
	case float32s:
		return []string{"0", "0.1", "-2", "16777216", "3.4028235e+38"}
	case float64s:
		return []string{"0", "0.30000000000000004", "-2", "1e+300", "1.5e-300"}
	case decimal:
		nines := strings.Repeat("9", t.digits)
		return []string{scaled("0", t.places), scaled("-1", t.places), scaled("1000", t.places), scaled(nines, t.places), scaled("-"+nines, t.places)}
	case enum:
		return symbols
	case blob:
		return []string{"", "\x00", "\xff\xfe\"\\", "YWJj"}
	case date:
		return []string{"1970-01-01", "1969-12-31", "2024-02-29"}
	case clock:
		return []string{"00:00:00", "12:00:00.5", "23:59:59.999999"}
	case millis, micros:
		return []string{"1970-01-01T00:00:00Z", "1969-12-31T23:59:59.999Z", "2038-01-19T03:14:08Z"}
	case uuid:
		return []string{"00000000-0000-0000-0000-000000000000"}
	}
	return []string{"", " ", "007", "1.50", "true", "null", `\N`, "NaN", "[1]", `{"a":`, "é😀\n\t\"',\\", "=1+1"}
}

// extremes lists the values that some destinations keep in the rest column.
func (p *producer) extremes(t *dataType) []string {
	switch t.kind {
	case float32s, float64s:
		if p.format.isBinary {
			return []string{"NaN", "Infinity", "-Infinity"}
		}
	case date:
		return []string{"0001-01-01", "9999-12-31"}
	case millis, micros:
		return []string{"0001-01-01T00:00:00Z", "9999-12-31T23:59:59.999Z"}
	}
	return nil
}

// scaled spells a decimal from its unscaled digits.
func scaled(digits string, places int) string {
	n, _ := new(big.Rat).SetString(fmt.Sprintf("%se-%d", digits, places))
	return n.FloatString(places)
}

// integer returns a whole number, the index of a symbol, or 1 for true.
func (v value) integer() int64 {
	switch v.kind {
	case boolean:
		return int64(slices.Index([]string{"false", "true"}, v.spelled))
	case enum:
		return int64(slices.Index(symbols, v.spelled))
	}
	n, _ := strconv.ParseInt(v.spelled, 10, 64)
	return n
}

func (v value) float() float64 {
	f, _ := strconv.ParseFloat(v.spelled, 64)
	return f
}

// count returns a time in the unit of its kind: days, milliseconds or microseconds.
func (v value) count() int64 {
	switch moment, _ := parseTime(v.spelled); v.kind {
	case date:
		return moment.Unix() / 86400
	case clock:
		return moment.AddDate(1970, 0, 0).UnixMicro()
	case millis:
		return moment.UnixMilli()
	default:
		return moment.UnixMicro()
	}
}

// unscaled returns the digits of a decimal as a big-endian two's complement.
func (v value) unscaled() []byte {
	n, _ := new(big.Int).SetString(strings.Replace(v.spelled, ".", "", 1), 10)
	size := n.BitLen()/8 + 1
	if n.Sign() < 0 {
		n.Add(n, new(big.Int).Lsh(big.NewInt(1), uint(8*size)))
	}
	return n.FillBytes(make([]byte, size))
}

// parseTime reads the spellings of the destinations. A time without a zone is in UTC.
func parseTime(spelled string) (time.Time, bool) {
	for _, layout := range []string{time.RFC3339Nano, time.DateTime, time.DateOnly, time.TimeOnly} {
		if moment, err := time.Parse(layout, spelled); err == nil {
			return moment, true
		}
	}
	return time.Time{}, false
}

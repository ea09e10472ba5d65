package opensearch

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"forebay/internal/typed"
)

var errUnit = errors.New("the event has no schema, and the index's date field does not imply a unit for this number; " +
	`set unit = "days", "s", "ms", "us" or "ns" for the field in mapping.columns`)

// property is a field of an index's mapping. The zero value is one that the mapping lacks.
type property struct {
	Type, Format  string
	ScalingFactor float64 `json:"scaling_factor"`
	// Properties is set for an object, which then has no Type.
	Properties map[string]property
}

func (p property) isMapped() bool { return p.Type != "" || p.Properties != nil }

// mayBeGuessed lists what the server makes of a number or a text.
func (p property) mayBeGuessed() bool { return !p.isMapped() || p.Type == "long" || p.Type == "text" }

// read gives a value of Kafka Connect the meaning that the field's type implies.
func (p property) read(v typed.Value) (typed.Value, error) {
	if v.Class == typed.Int && (p.Type == "date" || p.Type == "date_nanos") {
		return p.readTime(v)
	}
	if v.Class != typed.Text {
		return v, nil
	}
	t, converts := p.typeOfText(v.Bytes)
	if !converts {
		return v, nil
	}
	v.Connect = true
	if err := typed.Convert(&t, &typed.Rules{Strict: true}, &v); err != nil {
		return v, fmt.Errorf("the index expects %s: %w", t.SQL, err)
	}
	return v, nil
}

// typeOfText returns the type that a text stands for, unless the server can read it as it is.
func (p property) typeOfText(text []byte) (t typed.Type, converts bool) {
	const anyDigits = 1000
	switch p.Type {
	case "scaled_float", "double", "float", "half_float", "long", "unsigned_long", "integer", "short", "byte":
		t = typed.Type{SQL: "a number", Class: typed.Decimal, NonFinite: true}
		if places := int(math.Round(math.Log10(max(1, p.ScalingFactor)))); math.Pow10(places) == p.ScalingFactor {
			t.Digits, t.Places = anyDigits, places
		}
		// Digits with a scale have a point. Without one they may be base64.
		isDigits := typed.IsNumeral(text) && (t.Places == 0 || slices.Contains(text, '.'))
		return t, len(text) > 0 && !isDigits
	case "object", "nested", "flat_object", "flattened", "":
		return typed.Type{SQL: "an object", Class: typed.JSON}, p.isMapped()
	}
	return t, false
}

func (p property) readTime(v typed.Value) (typed.Value, error) {
	takesText := p.Format == "" || strings.Contains(p.Format, "date_optional_time")
	takesMillis := p.Format == "" || strings.Contains(p.Format, "epoch_millis")
	switch {
	case slices.Contains([]string{"strict_date", "date", "strict_year_month_day", "year_month_day", "yyyy-MM-dd", "uuuu-MM-dd"}, p.Format):
		return typed.ConnectTime(typed.Date, typed.Days, v.Int)
	case !takesText && !strings.Contains(p.Format, "epoch_"): // such as yyyyMMdd
		return v, nil
	}
	if endless, _ := typed.ConnectTime(typed.Local, typed.Micros, v.Int); endless.IsInfinite() {
		return endless, nil
	}
	switch unit := unitOf(v.Int); {
	case unit == typed.Millis && takesMillis,
		unit == typed.Micros && p.Format == "epoch_micros",
		(unit == typed.Seconds || v.Int == 0) && strings.Contains(p.Format, "epoch_second"):
		return v, nil
	case unit == "" || unit == typed.Seconds: // Debezium counts no seconds
		return v, errUnit
	case unit == typed.Days:
		return typed.ConnectTime(typed.Date, unit, v.Int)
	default:
		return typed.ConnectTime(typed.Local, unit, v.Int)
	}
}

// unitOf returns the one unit in which a number is a plausible time, or "".
func unitOf(n int64) typed.Unit {
	const (
		year2100  = 4_102_444_800 // in seconds
		lastDay   = 2_932_896     // 9999-12-31, which often stands for "never"
		dayMillis = 86_400_000
	)
	switch size := max(n, -n); {
	case n == lastDay:
		return typed.Days
	case n/dayMillis/1000 == lastDay:
		return typed.Micros
	case n == 0, n/dayMillis == lastDay, size > year2100 && size <= 1000*year2100:
		return typed.Millis
	default:
		return typed.LikelyUnit(size)
	}
}

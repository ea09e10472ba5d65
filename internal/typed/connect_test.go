package typed

import (
	"strings"
	"testing"
	"time"
)

func TestConnectDecimal(t *testing.T) {
	for _, c := range []struct {
		text  string
		scale int
		want  string
	}{
		{"B88=", 2, "19.99"},
		{"B88=", 0, "1999"},
		{"B88=", 4, "0.1999"},
		{"B88=", -2, "199900"},
		{"/w==", 3, "-0.001"},
		{"AA==", 2, "0.00"},
		{"AA==", -2, "0"},
		{"gAAAAAAAAAA=", 0, "-9223372036854775808"},
		{"AP//////////", 0, "18446744073709551615"},
		{"", 0, ""},
		{"19.9", 0, ""},
		{"AQ==", 1 << 40, ""},
	} {
		if got, err := AppendConnectDecimal(nil, []byte(c.text), c.scale); string(got) != c.want || (err == nil) == (c.want == "") {
			t.Errorf("%q with scale %d gives %q, %v, want %q", c.text, c.scale, got, err, c.want)
		}
	}
}

func TestColumnStandsInForConnectsSchema(t *testing.T) {
	money, micros, millis := Type{Class: Decimal, Digits: 12, Places: 2}, Type{Class: Local, Places: 6}, Type{Class: Local, Places: 3}
	n := func(n int64) Value { return Value{Class: Int, Int: n} }
	for name, c := range map[string]struct {
		column        Type
		unit          Unit
		value         Value
		want, refusal string
	}{
		"base64":           {column: money, value: OfText("B88="), want: "19.99"},
		"digits":           {column: money, value: OfText("1.25"), want: "1.25"},
		"three digits":     {column: money, value: OfText("123"), want: "123"},
		"either":           {column: money, value: OfText("1234"), refusal: "digits or base64"},
		"either, whole":    {column: Type{Class: Int}, value: OfText("1234"), refusal: "digits or base64"},
		"like an exponent": {column: Type{Class: Float}, value: OfText("1e10"), refusal: "scale"},
		"no scale":         {column: Type{Class: Decimal}, value: OfText("B88="), refusal: "scale"},
		"bytes":            {column: Type{Class: Bytes}, value: OfText("aGk="), want: "hi"},
		"no bytes":         {column: Type{Class: Bytes}, value: OfText("hi"), refusal: "not base64"},
		"document":         {column: Type{Class: JSON}, value: OfText(`{"a":1}`), want: `{"a":1}`},
		"days":             {column: Type{Class: Date}, value: n(20513), want: "2026-03-01"},
		"millis":           {column: millis, value: n(1772370855123), want: "2026-03-01T13:14:15.123"},
		"micros":           {column: micros, value: n(1772370855123456), want: "2026-03-01T13:14:15.123456"},
		"a finer column":   {column: micros, value: n(1772370855123), refusal: `unit = "ms"`},
		"the same in 1965": {column: micros, value: n(-150e9), refusal: `unit = "ms"`},
		"a coarser column": {column: millis, value: n(1772370855123456), refusal: `unit = "us"`},
		"the unit wins":    {column: micros, unit: Millis, value: n(1772370855123), want: "2026-03-01T13:14:15.123"},
		"MySQL's time":     {column: Type{Class: Clock}, value: n(47655e6), refusal: `unit = "us"`},
	} {
		c.value.Connect = true
		err := Convert(&c.column, &Rules{Unit: c.unit, Strict: true, Zone: time.FixedZone("", 3600)}, &c.value)
		if got := string(c.value.AppendText(nil)); (err == nil && got != c.want) || (err != nil && (c.refusal == "" || !strings.Contains(err.Error(), c.refusal))) {
			t.Errorf("%s: got %q, %v, want %q", name, got, err, c.want+c.refusal)
		}
	}
}

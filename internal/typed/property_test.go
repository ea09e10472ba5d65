package typed

import (
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"regexp"
	"strconv"
	"testing"
	"time"
	_ "time/tzdata"
)

const rounds = 5000

var numeral = regexp.MustCompile(`^[-+]?(\d+(\.\d*)?|\.\d+)([eE][-+]?0*\d{1,3})?$`)

// checkNumber compares the parsers with math/big and strconv.
func checkNumber(t *testing.T, text string, places uint8) {
	if got := IsNumeral([]byte(text)); len(text) <= maxDigits && got != numeral.MatchString(text) {
		t.Fatalf("%q is a number: got %v", text, got)
	}
	hi, lo, ok := Unscaled([]byte(text), int(places))
	if !IsNumeral([]byte(text)) {
		if ok {
			t.Fatalf("%q was scaled", text)
		}
		return
	}
	want, _ := new(big.Rat).SetString(text)
	scale, _ := new(big.Rat).SetString(fmt.Sprint("1e", places))
	want.Mul(want, scale)
	got := big.NewInt(hi)
	got.Lsh(got, 64).Add(got, new(big.Int).SetUint64(lo))
	if ok != (want.IsInt() && want.Num().BitLen() < 128) || (ok && got.Cmp(want.Num()) != 0) {
		t.Fatalf("%s with %d places: got %v, %v", text, places, got, ok)
	}
	if n, _, ok := floorScaled([]byte(text), int(places)); ok && n != got.Div(want.Num(), want.Denom()).Int64() {
		t.Fatalf("%s with %d places: got the floor %d", text, places, n)
	}
	nearest, _ := strconv.ParseFloat(text, 64)
	if v := OfText(text); Convert(&Type{Class: Float}, &Rules{}, &v) == nil && math.Float64bits(v.Float) != math.Float64bits(nearest) {
		t.Fatalf("%s: got the float %v", text, v.Float)
	}
}

func FuzzNumber(f *testing.F) {
	for _, text := range []string{"", ".", "-0.0", "1..2", "1e", "1e1000", "170141183460469231731687303715884105727", "170141183460469231731687303715884105728"} {
		f.Add(text, uint8(0))
	}
	f.Fuzz(checkNumber)
}

func TestNumbersKeepTheirDigits(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range rounds {
		text := fmt.Sprint([]string{"", "-", "+0"}[r.IntN(3)], r.Uint64()>>r.IntN(65))
		if r.IntN(3) > 0 {
			text += fmt.Sprintf(".%03d", r.Uint64()>>r.IntN(65))
		}
		if r.IntN(3) == 0 {
			text += fmt.Sprint("e", r.IntN(60)-30)
		}
		checkNumber(t, text, uint8(r.IntN(25)))
		checkNumber(t, damage(r, text), 2)
	}
}

func damage(r *rand.Rand, text string) string {
	const letters = "0123456789 :.,+-eTZ[]"
	at := r.IntN(len(text))
	if r.IntN(4) == 0 {
		return text[:at]
	}
	return text[:at] + string(letters[r.IntN(len(letters))]) + text[at+r.IntN(2):]
}

// checkTime compares with package time, and reads back the text of each result.
func checkTime(t *testing.T, text string) {
	for _, layout := range []string{time.RFC3339, time.DateTime, time.DateOnly} {
		if want, err := time.Parse(layout, text); err == nil {
			if v := OfText(text); Convert(&Type{Class: Time, AnyYear: true}, &Rules{}, &v) != nil || v.Int != want.UnixMicro() {
				t.Fatalf("%q: got %s, want %v", text, v.AppendText(nil), want)
			}
		}
	}
	for _, class := range []Class{Time, Local, Date, Clock, Interval} {
		typ, v := &Type{Class: class, NonFinite: true}, OfText(text)
		if Convert(typ, &Rules{Unit: Seconds}, &v) != nil {
			continue
		}
		again := Value{Class: Text, Bytes: v.AppendText(nil)}
		if err := Convert(typ, &Rules{}, &again); err != nil || again.Int != v.Int {
			t.Fatalf("%q: %s reads back as %d, %v", text, v.AppendText(nil), again.Int, err)
		}
	}
}

func FuzzTime(f *testing.F) {
	for _, text := range []string{"2024-06-10T6:00:00,5+24:60", "2024-06-10  06:00:00", "-infinity", "24:00", "P1DT-0.5S", "-1h3m", "1e9"} {
		f.Add(text)
	}
	f.Fuzz(checkTime)
}

func TestTimesInEverySpelling(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 2))
	layouts := []string{time.RFC3339Nano, "2006-01-02 15:04:05.000000-0700", "2006-01-02 15:04:05.999999 -0700 MST"}
	for i := range rounds {
		at := time.UnixMicro(firstMicro + r.Int64N(lastMicro-firstMicro-day)).In(time.FixedZone("", (r.IntN(96)-48)*900))
		text := at.Format(layouts[i%len(layouts)])
		if v, ok := ParseTime([]byte(text)); !ok || v.Class != Time || v.Int != at.UnixMicro() {
			t.Fatalf("%s: got %+v", text, v)
		}
		checkTime(t, damage(r, text))
		span := Value{Class: Clock + Class(i%2), Int: r.Int64N(3*day) - day}
		checkTime(t, damage(r, string(span.AppendText(nil))))
	}
	for _, text := range []string{"1900-02-29", "2024-04-31", "2024-06-10T", "2024-06-10 24:00", "2024-06-10 06:00 PM", "2024-06-10 06:00 CEST", "0044-03-15 12:00:00+00 BC"} {
		if v, ok := ParseTime([]byte(text)); ok {
			t.Errorf("%s: got %s", text, v.AppendText(nil))
		}
	}
}

func TestLocalTimeIsItsFirstMoment(t *testing.T) {
	for _, name := range []string{"Europe/Berlin", "America/Sao_Paulo", "Australia/Lord_Howe", "Pacific/Apia"} {
		zone, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		start, first := time.Date(2011, 1, 1, 0, 0, 0, 0, time.UTC).UnixMicro(), map[int64]int64{}
		for at := start + 370*day; at > start-day; at -= 30 * minute {
			first[at+offsetAt(at, zone)] = at
		}
		for local := start; local < start+366*day; local += 30 * minute {
			want, shown := first[local]
			if got, exists := moment(local, zone); exists != shown || (shown && got != want) {
				t.Fatalf("%s, %v: got %d, %v", name, time.UnixMicro(local).UTC(), got, exists)
			}
		}
	}
}

func TestUsualValuesNeedNoAllocation(t *testing.T) {
	price := Value{Class: Decimal, Checked: true, Bytes: []byte("19.90")}
	for class, values := range map[Class][]Value{
		Int: {{Class: Int}, OfText("18")}, Float: {price, {Class: Int}, OfText("0.30000000000000004")}, Decimal: {price},
		Text: {OfText("é"), price}, Time: {OfText("2024-06-10T06:00:00.123+02:00"), {Class: Int}, price},
		Date: {OfText("2024-06-10")}, JSON: {{Class: JSON, Checked: true, Bytes: []byte("[]")}},
	} {
		for _, v := range values {
			if n := testing.AllocsPerRun(10, func() {
				if err := Convert(&Type{Class: class}, &Rules{Unit: Seconds}, new(v)); err != nil {
					t.Fatal(err)
				}
			}); n > 0 {
				t.Errorf("%s into class %d: %v allocations", v.AppendText(nil), class, n)
			}
		}
	}
}

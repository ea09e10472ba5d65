package clickhouse

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/bulk/bulktest"
)

// typeCase pairs values in JSON with what the server prints, or with "!" and words of a refusal.
type typeCase struct {
	sql   string
	old   bool // the server of 2018 has the type
	unit  typed.Unit
	pairs []string
}

func typeCases() []typeCase {
	const int128 = "170141183460469231731687303715884105728"
	return []typeCase{
		{"UInt8", true, "", []string{`255`, "255", `"7"`, "7", `1e2`, "100", `true`, "1", `300`, "!range", `-1`, "!range", `1.5`, "!UInt8"}},
		{"UInt64", true, "", []string{`18446744073709551615`, "18446744073709551615", `18446744073709551616`, "!range"}},
		{"Int128", false, "", []string{"-" + int128, "-" + int128, int128, "!range", `1e3`, "1000", `0.5`, "!Int128"}},
		{"Bool", false, "", []string{`true`, "true", `"false"`, "false", `2`, "!neither"}},
		{"Float64", true, "", []string{`1.5`, "1.5", `"NaN"`, "nan", `"-Infinity"`, "-inf", `9007199254740993`, "!float"}},
		{"Float32", true, "", []string{`0.1`, "0.1", `1e39`, "!range"}},
		{"Decimal(9, 2)", true, "", []string{`19.99`, "19.99", `"-.25"`, "-0.25", `1.2500`, "1.25", `125e-2`, "1.25", `1.255`, "!Decimal", `1e7`, "!Decimal"}},
		{"Nullable(String)", true, "", []string{`"é\n\""`, `é\n"`, `1.50`, "1.50", `{"a":[1]}`, `{"a":[1]}`, `null`, `\N`}},
		{"LowCardinality(Nullable(FixedString(2)))", false, "", []string{`"de"`, "de", `"deu"`, "!3 bytes", `null`, `\N`}},
		{`Enum8('a, (b' = 1, 'c\'' = -2, '1' = 3)`, true, "", []string{`"a, (b"`, "a, (b", `-2`, `c\'`, `"1"`, "1", `"z"`, "!not a member"}},
		{"UUID", true, "", []string{`"0123456789ABCDEF0123456789abcdef"`, "01234567-89ab-cdef-0123-456789abcdef", `"zz234567-89ab-cdef-0123-456789abcdef"`, "!not a valid UUID"}},
		{"IPv4", false, "", []string{`"10.0.0.1"`, "10.0.0.1", `"::1"`, "!address"}},
		{"IPv6", false, "", []string{`"10.0.0.1"`, "::ffff:10.0.0.1", `"::1"`, "::1"}},
		{"Date", true, "", []string{`"2024-06-10"`, "2024-06-10", `"1969-12-31"`, "!range", `"2024-02-30"`, "!not an RFC 3339 time", `"9999-12-31"`, "!range"}},
		{"Date32", false, "", []string{`"1900-01-01"`, "1900-01-01", `"2299-12-31"`, "2299-12-31", `"1899-12-31"`, "!range"}},
		{"DateTime('Asia/Tokyo')", true, "", []string{
			`"2024-06-10T08:00:00.9+02:00"`, "2024-06-10 15:00:00", `"1970-01-01 00:33:44"`, "1970-01-01 09:33:44", `1718000000`, "!unit", `"1969-01-01"`, "!range",
		}},
		{"DateTime64(3, 'Asia/Tokyo')", false, "ms", []string{`1718000000012`, "2024-06-10 15:13:20.012", `-1500`, "1970-01-01 08:59:58.500", `-250`, "1970-01-01 08:59:59.750"}},
		{"DateTime64(0, 'UTC')", false, "s", []string{`1718000000`, "2024-06-10 06:13:20", `"2299-12-31"`, "2299-12-31 00:00:00", `"infinity"`, "!DateTime64"}},
		{"DateTime64(9, 'UTC')", false, "ns", []string{
			`1718000000123456789`, "2024-06-10 06:13:20.123456789", `"1718000000123456789"`, "2024-06-10 06:13:20.123456789",
			`"1999-06-10T06:13:20.12345678Z"`, "1999-06-10 06:13:20.123456780", `"2270-01-01"`, "!range",
		}},
		{"DateTime64(9, 'UTC')", false, "s", []string{`1718000000.123456789`, "2024-06-10 06:13:20.123456789"}},
		{"Array(Array(UInt8))", true, "", []string{`[[1,"2"],[]]`, "[[1,2],[]]", `[[256]]`, "!at index 0", `null`, "[]", `[null]`, "[[]]", `[[null]]`, "!null", `1`, "!not a list"}},
		{"Map(UInt8, String)", false, "", []string{`{"1":2,"3":"x"}`, "{1:'2',3:'x'}", `{"300":1}`, "!map key", `null`, "{}"}},
		{"Tuple(user_id Int8, `b, c` Decimal(4, 2))", false, "", []string{`{"userId":1,"b, c":0.25}`, "(1,0.25)", `{"user_id":1}`, "(1,0)", `{"x":1}`, "!no member"}},
		{"Tuple(Int8, Decimal(4, 2))", false, "", []string{`[1,0.25]`, "(1,0.25)", `[1]`, "!requires 2"}},
		{"JSON", false, "", []string{"{\"a\":\n{\"b\":\"x\"}}", `{"a":{"b":"x"}}`, `5`, "!ClickHouse error"}},
	}
}

func (d *database) types(t *testing.T) {
	for _, c := range typeCases() {
		if d.old && !c.old {
			continue
		}
		t.Run(c.sql, func(t *testing.T) {
			s, refused := d.create(t, "n UInt8, v "+c.sql, plain), bulktest.Refused{}
			var values, want []string
			for n := range len(c.pairs) / 2 {
				values = append(values, fmt.Sprintf(`{"n":%d,"v":%s}`, n, c.pairs[2*n]))
				if words, bad := strings.CutPrefix(c.pairs[2*n+1], "!"); bad {
					refused[int64(n)] = words
				} else {
					want = append(want, words)
				}
			}
			m := &sinks.Mapping{Fields: "json", Columns: []sinks.Column{{Name: "v", Unit: c.unit}}}
			bulktest.Deliver(t, bulktest.Open(t, s, m), bulktest.Batch(1, values...), refused)
			bulktest.Equal(t, "values", strings.Split(d.sql(t, "SELECT v FROM %s ORDER BY n", s.Table), "\n"), want)
		})
	}
}

func (d *database) floats(t *testing.T) {
	s, random := d.create(t, "v Float64, bits UInt64", plain), rand.New(rand.NewPCG(1, 1))
	var values []string
	for range 900 {
		f := random.NormFloat64() * math.Pow10(random.IntN(30)-20)
		values = append(values, fmt.Sprintf(`{"v":%v,"bits":%d}`, f, math.Float64bits(f)))
	}
	bulktest.Deliver(t, bulktest.Open(t, s, fields()), bulktest.Batch(1, values...), nil)
	bulktest.Equal(t, "exact floats", d.sql(t, "SELECT countIf(reinterpretAsUInt64(v) = bits) FROM %s", s.Table), "900")
}

func TestAnyValueInAnyTypeIsJSONOrRefused(t *testing.T) {
	var types, values []string
	for _, c := range typeCases() {
		types = append(types, c.sql)
		for i := 0; i < len(c.pairs); i += 2 {
			values = append(values, c.pairs[i])
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		sql := rapid.SampledFrom(types).Draw(t, "type")
		k, w := parseKind(sql[:len(sql)-rapid.IntRange(0, len(sql)).Draw(t, "cut")]), writer{}
		for _, value := range values {
			v, _ := w.scanner.Value([]byte(value))
			if out, err := w.append(nil, k, &typed.Rules{Strict: true, Unit: typed.Seconds}, &v); err == nil && !json.Valid(out) {
				t.Fatalf("%s gives %s", value, out)
			}
		}
	})
}

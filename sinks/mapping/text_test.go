package mapping

import (
	"fmt"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping/internal/notation"
)

func TestCharactersAndBytes(t *testing.T) {
	gives(t, "größe=10€", map[string]any{
		`len(bytes(value))`: int64(13),
		`let text = value; map(["€"], {let w = #; find(text, w)})[0]`: int64(8),
		`len(value)`:                                  int64(9),
		`value[0:4]`:                                  "grö",
		`indexOf(value, "=")`:                         int64(7),
		`find(value, "=")`:                            int64(5),
		`find(value, "x")`:                            int64(-1),
		`find(value, "")`:                             int64(0),
		`find(value, key)`:                            int64(-1),
		`value | find("€")`:                           int64(8),
		`len("äöü") + find("äöü", "ü")`:               int64(5),
		`substring(value, 0, 4)`:                      "größ",
		`substring(value, find(value, "=") + 1)`:      "10€",
		`substring(value, -3, -1)`:                    "10",
		`substring(value, -99, 99)`:                   "größe=10€",
		`substring(value, 5, 2)`:                      "",
		`toJSON(map(["ß", "€"], find(value, #)))`:     "[3,8]",
		`toJSON(map(["aß", "ß"], find(#, "ß")))`:      "[1,0]",
		`find(value, find(["x", "="], # != "x"))`:     int64(5),
		`find(split(value, "="), find(#, "€") >= 0)`:  "10€",
		`find([1, 2, 3], # > 1)`:                      int64(2),
		`find([1, 2, 3], {# > 5})`:                    nil,
		`[{a: 1}, {a: 2}] | find(.a == 2) | toJSON()`: `{"a":2}`,
		`find([false, true], #)`:                      true,
		`find([7, 8], offset > 1)`:                    int64(7),
		`find(headers, #[0] == "a")[1]`:               "1",
	})
	if _, err := Compile(Config{When: `find(["a"], "a") == 0`}); err == nil || !strings.Contains(err.Error(), "expected find(text, text), or") {
		t.Errorf("text in a list: %v", err)
	}
}

func TestZoneAbbreviationsAreNeverUTC(t *testing.T) {
	const noon = int64(1_700_049_600_000) // 2023-11-15 12:00 UTC
	for _, zone := range []string{"EDT", "CET", "CEST", "MST", "GMT+3", "+03"} {
		got, err := eval(t, `parseTime(value, "2006-01-02 15:04 MST")`, valued("2023-11-15 12:00 "+zone))
		if err == nil || !strings.Contains(record.Redact(err.Error()), notation.ZoneAdvice) {
			t.Errorf("%s gave %v, %v", zone, got, err)
		}
	}
	for _, source := range []string{`parseTime(value, "2006-01-02 15:04 " + "EDT")`, `let l = "2006-01-02 15:04 EDT"; parseTime(value, l)`} {
		if got, err := eval(t, source, valued("2023-11-15 12:00 EDT")); err == nil || !strings.Contains(err.Error(), notation.ZoneAdvice) {
			t.Errorf("%s gave %v, %v", source, got, err)
		}
	}
	for source, want := range map[string]string{
		`parseTime(value, "2006-01-02 15:04 CET")`: notation.ZoneAdvice,
		`date(value, "2006-01-02 15:04 MST")`:      "use parseTime(text)",
	} {
		if _, err := Compile(Config{Columns: []Column{{Name: "c", Value: source}}}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", source, err)
		}
	}
	gives(t, "2023-11-15 08:00 EDT", map[string]any{
		`parseTime(replace(value, "EDT", "-0400"), "2006-01-02 15:04 -0700")`:   noon,
		`parseTime("2023-11-15 13:00 +0100 CET", "2006-01-02 15:04 -0700 MST")`: noon,
		`parseTime("2023-11-15 12:00 UTC", "2006-01-02 15:04 MST")`:             noon,
		`parseTime("2023-11-15 12:00 GMT", "2006-01-02 15:04 MST")`:             noon,
		`parseTime("2023-11-15T12:00PM", "2006-01-02T03:04PM")`:                 noon,
	})
}

// Every function and operator gets a secret, in each shape and position. No redacted reason shows
// it.
func TestReasonsQuoteRecordsPrivately(t *testing.T) {
	rec := valued(`{"s":"›hunter2‹\n from int","n":-7654321,"f":7654321e30,"big":76543217654321765432176,"hi":7654321765432176543,"l":["hunter2",7654321],"m":{"hunter2":1}}`)
	rec.Key = []byte("hunter2\xff")
	shapes := []string{`key`, `j.s`, `j.n`, `j.f`, `j.big`, `j.hi`, `j.l`, `j.m`}
	forms := strings.Fields(`A[B] A[B:] A?.[B] A+B A-B A*B A/B A%B A<B A..B A&&B A?B:B -A !A {(A):B}[A][B] A`)
	forms = append(forms, `A in B`, `A contains B`, `A startsWith B`, `A matches "x"`, `sum(A, B)`, `map(A, #[B])`, `reduce(A, #acc + #)`, `filter(A, B)`)
	for _, name := range strings.Fields(`json toJSON string bytes upper fromBase64 int float header fields join keys parseTime formatTime
		len abs round trim max mean median first reverse sort sum bitnot`) {
		forms = append(forms, name+`(A)`)
	}
	for _, name := range strings.Fields(`split repeat join parseTime formatTime substring find scaled trim indexOf hasPrefix
		min get take concat sort bitand bitshl bitshr bitushr`) {
		forms = append(forms, name+`(A, B)`)
	}
	failed, quoted := 0, 0
	for _, form := range forms {
		// Each form has one program. Offset and partition choose the shapes.
		list := "[" + strings.Join(shapes, ", ") + "]"
		source := `let j = json(value); let a = get(` + list + `, offset); let b = get(` + list + `, partition); ` +
			strings.NewReplacer("A", "a", "Base", "Base", "B", "b").Replace(form)
		p, err := Compile(Config{Value: `string(toJSON((` + source + `)))`})
		if err != nil {
			t.Fatalf("%s: %v", form, err)
		}
		for i := range len(shapes) * len(shapes) {
			rec.Offset, rec.Partition = int64(i/len(shapes)), int32(i%len(shapes))
			_, err := p.Map(rec, new(sinks.Row))
			if err == nil {
				continue
			}
			failed++
			shown := record.Redact(err.Error())
			if shown != err.Error() {
				quoted++
			}
			if strings.Contains(shown, "hunter") || strings.Contains(shown, "654321") || strings.Contains(err.Error(), "\n") {
				t.Errorf("%s of %s and %s: %s", form, shapes[rec.Offset], shapes[rec.Partition], shown)
			}
			if rest := strings.TrimPrefix(shown, "mapping value: "); strings.HasPrefix(rest, record.Redacted+" (at") {
				t.Errorf("%s: nothing is left to read in %s", form, shown)
			}
		}
	}
	if failed < 2000 || quoted < 200 {
		t.Errorf("%d expressions failed and %d quoted the record: too few to show anything", failed, quoted)
	}
	for source, want := range map[string]string{
		`int(key)`:                    `int(‹…›): not an integer`,
		`json(value).big`:             `‹…› does not fit in 64 bits`,
		`json(value).none.deep`:       `cannot fetch deep from <nil>`,
		`json(value).l[5]`:            `index out of range: 5 (array length is 2)`,
		`json(value).s < 1`:           `invalid operation: string < int`,
		`parseTime(key, "2006-01")`:   `parseTime(‹…›): does not match the layout 2006-01`,
		`json(value).hi * offset * 9`: `‹…› * ‹…› does not fit in 64 bits`,
	} {
		if _, err := eval(t, source, rec); err == nil || !strings.Contains(record.Redact(err.Error()), want) {
			t.Errorf("%s: %v, want %s", source, err, want)
		}
	}
}

func TestHugeMappingsAreRefusedInWords(t *testing.T) {
	const million = 1_000_000
	columns := make([]Column, million)
	for i := range columns {
		columns[i] = Column{Name: fmt.Sprint("c", i), Value: "1"}
	}
	const tokens = "contains more than 20000 brackets"
	for _, tc := range []struct {
		name string
		c    Config
		want string
	}{
		{"columns", Config{Columns: columns}, "has 1000000 columns, but a mapping may have at most 10000"},
		{"pairs", Config{When: strings.Repeat("(", million) + "true" + strings.Repeat(")", million)}, "is 2000004 bytes long"},
		{"round", Config{When: strings.Repeat("(", million)}, tokens},
		{"square", Config{Value: "find" + strings.Repeat("[", million)}, tokens},
		{"curly", Config{Columns: []Column{{Name: "c", Value: strings.Repeat("{", million)}}}, tokens},
		{"signs", Config{When: strings.Repeat("! ", million/2)}, tokens},
	} {
		if _, err := Compile(tc.c); err == nil || !strings.Contains(err.Error(), tc.want) || len(err.Error()) > 200 {
			t.Errorf("%s: %.300v", tc.name, err)
		}
	}
	gives(t, "", map[string]any{`len("` + strings.Repeat("(", 100_000) + `")`: int64(100_000)})
}

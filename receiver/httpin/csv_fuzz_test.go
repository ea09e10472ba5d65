package httpin

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

// objectsOf converts a body. It requires valid objects, of exactly the measured size.
func objectsOf(t *testing.T, how reading, body []byte) ([]map[string]string, *refusal) {
	t.Helper()
	memory := &share{of: NewMemory(1 << 20)}
	p := &Post{}
	refused := memory.csvObjects(t.Context(), &envelope{how: how, maxBytes: testBodyBytes}, body, p)
	if refused != nil || len(p.Values) == 0 {
		return nil, refused
	}
	table, _ := memory.openTable(t.Context(), how, body)
	if size, _ := table.measure(); size != int64(p.size()) {
		t.Fatalf("%q is measured as %d bytes, and gives %q", body, size, p.Values)
	}
	objects := make([]map[string]string, len(p.Values))
	for i, value := range p.Values {
		err := json.Unmarshal(value, &objects[i])
		if err != nil || !utf8.Valid(value) || len(objects[i]) != len(table.header.columns) {
			t.Fatalf("%q gives %q: %v", body, value, err)
		}
	}
	return objects, nil
}

func randomCSVText(random *rand.Rand, most int) string {
	pieces := []string{"a", "0", "ü", "😀", " ", ",", ";", "\t", "|", `"`, `""`, `\`, "\n", "\r", "\r\n", "\x01", "sep="}
	var text strings.Builder
	for range random.IntN(most + 1) {
		text.WriteString(pieces[random.IntN(len(pieces))])
	}
	return text.String()
}

func TestTablesOfEncodingCSVComeBack(t *testing.T) {
	for seed := range uint64(3000) {
		random := rand.New(rand.NewPCG(seed, 0))
		separator := usualSeparators[random.IntN(len(usualSeparators))]
		how := reading{format: formatCSV, objects: &CSVObjects{KeepSpaces: true}}
		nameLength := 0
		if seed%2 == 0 { // with a known separator, names may hold any other
			how.separator = separator
			nameLength = 4
		}
		names := make([]string, 2+random.IntN(4))
		for i := range names {
			names[i] = fmt.Sprint("n", randomCSVText(random, nameLength), i)
		}
		rows := [][]string{names}
		var want []map[string]string
		for range 5 {
			row := make([]string, len(names))
			object := map[string]string{}
			for i, name := range names {
				row[i] = randomCSVText(random, 4)
				object[name] = row[i]
			}
			rows = append(rows, row)
			if strings.Join(row, "") != "" {
				want = append(want, object)
			}
		}
		var body bytes.Buffer
		w := csv.NewWriter(&body)
		w.Comma = rune(separator)
		_ = w.WriteAll(rows)
		got, refused := objectsOf(t, how, body.Bytes())
		if !slices.EqualFunc(got, want, maps.Equal) {
			t.Fatalf("seed %d: %q gives %q, %v", seed, &body, got, refused)
		}
	}
}

// FuzzCSVObjects requires valid objects or a refusal, and that any header can be hashed.
func FuzzCSVObjects(f *testing.F) {
	random := rand.New(rand.NewPCG(1, 0))
	for _, header := range []string{"", "a\n", "a,b\n", "a\t\tb\r"} {
		for i := range 50 {
			f.Add([]byte(header+randomCSVText(random, 8)), i%2 == 0)
		}
	}
	f.Fuzz(func(t *testing.T, body []byte, keep bool) {
		for _, table := range []format{formatCSV, formatTSV} {
			how := reading{format: table, objects: &CSVObjects{KeepSpaces: keep, KeepEmptyStrings: keep}}
			_, _ = objectsOf(t, how, body)
			how.objects.Numbers = &CSVNumbers{Decimal: ",", Thousands: "."}
			_, _ = objectsOf(t, how, body)
			describeHeader(how, body)
		}
	})
}

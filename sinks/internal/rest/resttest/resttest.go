// Package resttest generates JSON records whose fields and types change over time, and checks that
// the resulting Parquet files preserve every value.
package resttest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	pq "github.com/parquet-go/parquet-go"

	"forebay/internal/typed"
)

// Drift returns n objects. Their fields come and go, and change their case and type.
func Drift(r *rand.Rand, n int) (records []string) {
	names := []string{"n", "N", "user_id", "userId", "UserID", "price", "at", "ok", "f", "s", "rest", "_rest", "_offset", "", `a"b`}
	values := strings.Fields(`7 -3 5000000000 9007199254740993 18446744073709551616 10.75 0.125 0.30000000000000004
		1234567890123456.78 1e300 true false null "x" "" "é\n" "2026-03-01T10:00:00Z" "2026-03-01T10:00:00.123456789Z" [1,"a"] {"k":{}}`)
	shape := map[string]string{}
	for range n {
		shape[names[r.IntN(len(names))]] = values[r.IntN(len(values))]
		delete(shape, names[r.IntN(len(names))])
		var members []string
		for _, i := range r.Perm(len(names)) {
			if value, ok := shape[names[i]]; ok {
				members = append(members, fmt.Sprintf("%q:%s", names[i], value))
			}
		}
		records = append(records, "{"+strings.Join(members, ",")+"}")
	}
	return records
}

// Check wants each value of each record in the column _rest, or in a column of its own. The column
// _offset has the index of a row's record. With boolsAsNumbers, 1 and 0 pass for true and false.
func Check(t *testing.T, records []string, files [][]byte, boolsAsNumbers bool) {
	t.Helper()
	rows := map[string]map[string]string{}
	count := 0
	for _, file := range files {
		for _, row := range read(t, file) {
			rows[row["_offset"]] = row
			count++
		}
	}
	if count != len(records) {
		t.Fatalf("%d rows for %d records", count, len(records))
	}
	for i, record := range records {
		row := rows[strconv.Itoa(i)]
		shown, kept := fmt.Sprint(row), members(t, row["_rest"])
		delete(row, "_rest")
		delete(row, "_offset")
		for name, value := range members(t, record) {
			if string(value) == "null" || same(kept[name], value) {
				continue
			}
			if !take(row, name, spellings(value, boolsAsNumbers)) {
				t.Fatalf("the field %q of %s is not in %s", name, record, shown)
			}
		}
	}
}

func members(t *testing.T, object string) (all map[string]json.RawMessage) {
	t.Helper()
	if err := json.Unmarshal([]byte(object), &all); err != nil && object != "" {
		t.Fatalf("%s: %v", object, err)
	}
	return all
}

// same compares two values of JSON. Only the escapes of a text may differ.
func same(a, b []byte) bool {
	var x, y *string
	if json.Unmarshal(a, &x) == nil && json.Unmarshal(b, &y) == nil && x != nil && y != nil {
		return *x == *y
	}
	return bytes.Equal(a, b)
}

// take removes a column that holds the value of a field, so that it counts for no second one.
func take(row map[string]string, field string, spellings []string) bool {
	for column, held := range row {
		if typed.Fold(column) == typed.Fold(field) && slices.Contains(spellings, held) {
			delete(row, column)
			return true
		}
	}
	return false
}

// spellings lists the results of textOf that equal a value.
func spellings(value []byte, boolsAsNumbers bool) []string {
	all := []string{string(value)}
	var text string
	if json.Unmarshal(value, &text) == nil {
		all = append(all, text)
	}
	if number, ok := new(big.Rat).SetString(string(value)); ok {
		all = append(all, number.RatString())
		if f, exact := number.Float64(); exact {
			all = append(all, textOfFloat(f))
		}
	}
	if digit, ok := map[string]string{"true": "1", "false": "0"}[string(value)]; ok && boolsAsNumbers {
		all = append(all, digit)
	}
	return all
}

// read returns the values that are not null, by the names of their flat columns.
func read(t *testing.T, file []byte) (all []map[string]string) {
	t.Helper()
	reader, rows := pq.NewReader(bytes.NewReader(file)), make([]pq.Row, 1)
	defer func() { _ = reader.Close() }()
	columns := reader.Schema().Fields()
	for range reader.NumRows() {
		if n, err := reader.ReadRows(rows); n != 1 {
			t.Fatal(err)
		}
		row := map[string]string{}
		for i, v := range rows[0] {
			if !v.IsNull() {
				row[columns[i].Name()] = textOf(columns[i].Type().String(), v)
			}
		}
		all = append(all, row)
	}
	return all
}

// textOf spells a number as a reduced fraction.
func textOf(typ string, v pq.Value) string {
	switch {
	case strings.HasPrefix(typ, "TIMESTAMP"):
		return time.UnixMicro(v.Int64()).UTC().Format(time.RFC3339Nano)
	case v.Kind() == pq.Double:
		return textOfFloat(v.Double())
	case v.Kind() == pq.FixedLenByteArray: // a decimal
		units := new(big.Int).SetBytes(v.ByteArray())
		if bits := 8 * len(v.ByteArray()); units.Bit(bits-1) == 1 {
			units.Sub(units, new(big.Int).Lsh(big.NewInt(1), uint(bits)))
		}
		_, places := typed.Arguments(typ, 0)
		return reduced(fmt.Sprintf("%de-%d", units, places))
	}
	return v.String()
}

func textOfFloat(f float64) string { return reduced(strconv.FormatFloat(f, 'e', -1, 64)) }

func reduced(number string) string {
	n, _ := new(big.Rat).SetString(number)
	return n.RatString()
}

package sqltest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/sinks/sqlsink"
)

// looseKey describes a table whose key column k treats several values as the same key.
type looseKey struct {
	name string
	// before creates what the table needs, and column defines k. after may use %s for the table.
	before, column, after string
	// keys lists, for each row of the table, the JSON values that identify it.
	keys [][]string
}

// looseKeys returns the cases for the database under test.
func (c FieldCases) looseKeys() []looseKey {
	sharpS := [][]string{{`"ss"`, `"ß"`, `"SS"`}, {`"æ"`, `"Æ"`}, {`"x"`}}
	letterCase := [][]string{{`"ss"`, `"SS"`}, {`"x"`}}
	cents := [][]string{{`1.5`, `"1.50"`, `1.501`}, {`2`, `"2.0"`}}
	seconds := [][]string{{`"2026-03-01T10:00:00"`, `"2026-03-01T10:00:00.25"`}, {`"2026-03-01T10:00:01.125"`}}
	if c.DB.Flavor == nil {
		return []looseKey{
			{name: "nocase", column: "text COLLATE NOCASE PRIMARY KEY", keys: letterCase},
			{name: "indexed", column: "text", after: "CREATE UNIQUE INDEX of_%s ON %[1]s (k COLLATE NOCASE)", keys: letterCase},
			{name: "number", column: "numeric PRIMARY KEY", keys: [][]string{{`1.5`, `"1.50"`, `"15e-1"`}, {`2`, `"2.0"`}}},
		}
	}
	const id = "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"
	const icu = "CREATE COLLATION IF NOT EXISTS loose (provider = icu, locale = 'und-u-ks-level1', deterministic = false)"
	return map[string][]looseKey{
		"postgres": {
			{name: "icu", before: icu, column: "text COLLATE loose PRIMARY KEY", keys: sharpS},
			{name: "indexed", before: icu, column: "text", after: "CREATE UNIQUE INDEX ON %s (k COLLATE loose)", keys: sharpS},
			{name: "uuid", column: "uuid PRIMARY KEY", keys: [][]string{{`"` + id + `"`, `"` + strings.ToUpper(id) + `"`}}},
			{name: "padded", column: "char(4) PRIMARY KEY", keys: [][]string{{`"a"`, `"a "`}, {`"A"`}}},
			{name: "number", column: "numeric(6,2) PRIMARY KEY", keys: cents},
			{name: "seconds", column: "timestamp(0) PRIMARY KEY", keys: seconds},
		},
		"mysql": {
			{name: "unicode", column: "varchar(9) CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_ci PRIMARY KEY", keys: sharpS},
			{name: "number", column: "decimal(6,2) PRIMARY KEY", keys: cents},
			{name: "seconds", column: "datetime(0) PRIMARY KEY", keys: seconds},
		},
	}[c.DB.Kind.Name]
}

// equalKeys applies partial updates and deletes under different spellings of the same keys.
func (c FieldCases) equalKeys(t *testing.T) {
	for _, k := range c.looseKeys() {
		t.Run(k.name, func(t *testing.T) {
			eachSeed(t, 2, func(t *testing.T, seed int) { c.patchLooseKeys(t, k, seed) })
		})
	}
}

func (c FieldCases) patchLooseKeys(t *testing.T, k looseKey, seed int) {
	table := fmt.Sprint("loose_", k.name, seed)
	if k.before != "" {
		c.DB.Exec(t, k.before)
	}
	c.DB.Exec(t, "CREATE TABLE "+table+" (k "+k.column+", row_number_ int, a int, b int, _rest text)")
	if k.after != "" {
		c.DB.Exec(t, fmt.Sprintf(k.after, table))
	}
	target := sqlsink.Target{Table: table, Mode: sqlsink.Upsert, Key: []string{"k"}, Absent: sqlsink.Keep, DeleteOnNil: true}
	source, fields := withRest(), []string{"a", "b", "p", "q", "r"} // the last three have no column
	if seed%2 == 1 {                                                // without a rest column, a dialect may combine the rows of a key by itself
		source, fields = ofJSON(), fields[:2]
	}
	f, random := c.feed(t, target, source), rand.New(rand.NewPCG(uint64(seed), 3))
	want := make([]map[string]int, len(k.keys))
	for offset := 0; offset < 120; {
		batch := make([]record.Record, 1+random.IntN(20))
		for i := range batch {
			row, field := random.IntN(len(k.keys)), fields[random.IntN(len(fields))]
			key := k.keys[row][random.IntN(len(k.keys[row]))]
			offset++
			batch[i] = record.Record{Topic: "t", Offset: int64(offset), Key: fmt.Appendf(nil, `{"k":%s}`, key)}
			if random.IntN(8) == 0 {
				want[row] = nil
				continue
			}
			batch[i].Value = fmt.Appendf(nil, `{"k":%s,"row_number_":%d,%q:%d}`, key, row, field, offset)
			if want[row] == nil {
				want[row] = map[string]int{}
			}
			want[row][field] = offset
		}
		Must(t, refuseNone(t.Context(), f.deliver(t, batch, len(batch))))
		if got, want := c.patchedRows(t, table), describePatched(want); !slices.Equal(got, want) {
			t.Fatalf("after offset %d the rows are\n     %q\nwant %q", offset, got, want)
		}
	}
}

// patchedRows describes each row by its values, wherever they are stored.
func (c FieldCases) patchedRows(t *testing.T, table string) (rows []string) {
	for _, row := range c.DB.rows(t, "SELECT row_number_, a, b, _rest FROM "+table+" ORDER BY 1") {
		values := map[string]string{}
		for _, column := range []string{"a", "b"} {
			if value, set := row[column]; set {
				values[column] = value
			}
		}
		for name, value := range members(t, row["_rest"]) {
			values[name] = strings.TrimSpace(string(value))
		}
		rows = append(rows, fmt.Sprint(row["row_number_"], " ", values))
	}
	return rows
}

func describePatched(model []map[string]int) (rows []string) {
	for row, values := range model {
		if values != nil {
			rows = append(rows, fmt.Sprint(row, " ", values))
		}
	}
	return rows
}

package iceberg

import (
	"fmt"
	"slices"
	"testing"

	"github.com/apache/iceberg-go"

	"forebay/internal/readback/readbacktest"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// Each key gets a file of its own, so a lookup that misreads the files' bounds misses the row.
func TestALookupFindsKeysOfEachType(t *testing.T) {
	t.Parallel()
	numbers := []string{"-300", "-1", "0", "255", "256"}
	const long = "a text that is longer than the bounds in the statistics of a file "
	for typ, keys := range map[string][]string{
		"int": numbers, "long": numbers, "decimal(5,1)": numbers, "decimal(30,1)": numbers, "boolean": {"false", "true"},
		"string":      {`""`, `"B"`, `"é"`, `"` + long + `1"`, `"` + long + `2"`},
		"date":        {`"1969-12-31"`, `"2026-01-01"`},
		"timestamptz": {`"1969-12-31T00:00:00Z"`, `"2026-01-01T01:00:00.5+01:00"`},
		"uuid":        {`"00eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"`, `"F0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11"`},
	} {
		t.Run(typ, func(t *testing.T) {
			l := jsonUpserts(t, fmt.Sprintf(`key = ["id","shop"], absent = "reset", types.id = %q`, typ))
			s := l.open(at(0, 1))
			var batches []sinks.Batch
			for i, key := range keys {
				batches = append(batches, l.fill(s, uint64(i+1), fmt.Sprintf(`{"id":%s,"shop":"a","n":%d}`, key, i)))
			}
			l.finds("equal", batches...)
			for i, b := range batches {
				if !readbacktest.FindsByKey(t, l.sink(), b) {
					t.Errorf("key %s has no locator", keys[i])
				}
			}
		})
	}
}

// The application's column is simulated by a wider record, which the audit is not shown.
func TestAColumnThatNothingSetsIsNotCompared(t *testing.T) {
	t.Parallel()
	inserts := newLake(t, "")
	inserts.mapping = &mapping.Config{Fields: "json"}
	for mode, l := range map[string]*lake{"insert": inserts, "upsert": jsonUpserts(t, `key = ["id"], absent = "reset"`)} {
		t.Run(mode, func(t *testing.T) {
			s := l.open(at(0, 1))
			l.fill(s, 1, `{"id":1,"n":1,"remark":"seen","tags":[1,2]}`, `{"id":2,"n":2}`)
			l.alterFields(func(fields []iceberg.NestedField, next int) []iceberg.NestedField {
				return append(fields, iceberg.NestedField{ID: next, Name: "untouched", Type: iceberg.StringType{}})
			})
			traits := readbacktest.Finds(t, l.sink(), "equal", batch(s, 1, `{"id":1,"n":1}`, `{"id":2,"n":2}`))
			if !slices.Equal(traits.UnsetColumns, []string{"remark", "tags"}) {
				t.Errorf("the unset columns are %q", traits.UnsetColumns)
			}
			readbacktest.Finds(t, l.sink(), "100 changed", batch(s, 1, `{"id":1}`, `{"id":2,"n":2}`))
			readbacktest.Finds(t, l.sink(), "100 changed", batch(s, 1, `{"id":1,"n":1,"remark":null}`, `{"id":2,"n":2}`))
		})
	}
}

package datafile

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed"
	"forebay/sinks/parquet"
)

// Stored returns the schema for reading the given columns from data files. If ids is empty, the
// schema contains all columns, including those that the mapping does not fill.
func (t *Table) Stored(ids ...int) (_ *parquet.Schema, err error) {
	all := t.Schema.Fields()
	var chosen []iceberg.NestedField
	for _, id := range ids {
		i := slices.IndexFunc(all, func(f iceberg.NestedField) bool { return f.ID == id })
		if i < 0 {
			return nil, fmt.Errorf("the table has no column with field ID %d", id)
		}
		chosen = append(chosen, all[i])
	}
	if len(ids) == 0 {
		chosen = all
	}
	fields := make([]parquet.Field, len(chosen))
	for i, f := range chosen {
		if fields[i], err = storedField(f, typed.Rules{}); err != nil {
			return nil, err
		}
	}
	return parquet.OfFields(fields)
}

// NameMappingKey is the table property that assigns field IDs to the columns of imported files.
const NameMappingKey = "schema.name-mapping.default"

// NameMapping returns the table's name mapping, or nil if it has none.
func (t *Table) NameMapping() (names parquet.NameMapping, _ error) {
	text := t.Properties[NameMappingKey]
	if text == "" {
		return nil, nil
	}
	if err := json.Unmarshal([]byte(text), &names); err != nil {
		return nil, fmt.Errorf("cannot parse the table property %s: %w", NameMappingKey, err)
	}
	return names, nil
}

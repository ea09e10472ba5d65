package rowview

import (
	"slices"
	"strconv"
	"strings"

	"github.com/apache/iceberg-go"
	"github.com/cespare/xxhash/v2"

	"forebay/internal/readback"
	"forebay/sinks/internal/audited"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/parquet"
)

// columns shows packed rows that have all columns of a table.
type columns struct {
	schema *parquet.Schema
	fields []iceberg.NestedField
	types  []*parquet.FieldType
}

func columnsOf(t *datafile.Table) (*columns, error) {
	schema, err := t.Stored()
	if err != nil {
		return nil, err
	}
	c := &columns{schema: schema, fields: t.Schema.Fields()}
	for i := range c.fields {
		c.types = append(c.types, schema.TypeOfColumn(i))
	}
	return c, nil
}

func (c *columns) valuesOf(packed []byte) (values []readback.Value) {
	for i, cell := range c.schema.Cells(nil, packed) {
		f, text := c.fields[i], string(c.types[i].Show(nil, cell))
		values = append(values, readback.Value{Column: f.Name, Text: text, Digest: digestOf(f, text), Open: byname.IsOrigin(f.Name)})
	}
	return values
}

// digestOf ignores the order of a map's entries, and of the members of a document that is stored as a
// string, because Java's maps do not keep the record's order.
func digestOf(f iceberg.NestedField, text string) uint64 {
	isDocument := strings.HasPrefix(text, `"{`) || strings.HasPrefix(text, `"[`)
	switch {
	case text == "null":
		return 0
	case isDocument:
		document, _ := strconv.Unquote(text)
		return audited.JSONValue(f.Name, []byte(document)).Digest
	case hasMap(f):
		parts := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune("{},", r) })
		slices.Sort(parts)
		text = strings.Join(parts, ",")
	}
	return xxhash.Sum64String(text)
}

func hasMap(f iceberg.NestedField) bool {
	_, isMap := f.Type.(*iceberg.MapType)
	nested, isNested := f.Type.(iceberg.NestedType)
	return isMap || (isNested && slices.ContainsFunc(nested.Fields(), hasMap))
}

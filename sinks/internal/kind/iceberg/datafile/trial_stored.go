package datafile

import (
	"github.com/apache/iceberg-go"

	"forebay/internal/readback"
)

// StoredColumns returns the columns that belong in a [readback.StoredTable], with their fields. It
// leaves their SQL to the caller.
func (t *Trial) StoredColumns(table *Table) (columns []readback.StoredColumn, fields []iceberg.NestedField, _ error) {
	b, err := t.writer.layout.bind(table)
	if err != nil {
		return nil, nil, err
	}
	for _, c := range b.columns {
		isRest := b.isRest(c.cell)
		isComputed := c.cell >= 0 && !isRest && (c.from.computed || !b.fields)
		if isComputed || c.key || c.version || c.isFlag || originOf(c.field.Name) != "" || c.origin != "" {
			continue
		}
		_, isNested := c.field.Type.(iceberg.NestedType)
		columns = append(columns, readback.StoredColumn{
			Name: c.field.Name, Field: b.fieldOf(c), IsOwn: c.cell >= 0, IsRest: isRest, IsText: c.isString && !c.isExact, IsNested: isNested,
		})
		fields = append(fields, c.field)
	}
	return columns, fields, nil
}

// fieldOf returns the name of the field whose values a column stores.
func (b *binding) fieldOf(c *column) string {
	for _, other := range b.columns {
		if c.isExact && isExactOf(c.field, other.field.ID) {
			return spelling(other.field)
		}
	}
	return spelling(c.field)
}

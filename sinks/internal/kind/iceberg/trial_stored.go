package iceberg

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/rowview"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/kind/iceberg/tablefile"
	"forebay/sinks/parquet"
)

// Abilities implements [readback.Capable].
func (t *trial) Abilities() readback.Abilities {
	return readback.Abilities{StoredTables: t.storedTables}
}

// Abilities implements [readback.Capable].
func (t *setTrial) Abilities() readback.Abilities {
	return readback.Abilities{StoredTables: t.storedTables}
}

func (t *setTrial) storedTables(ctx context.Context, visit func(*readback.StoredTable) error) error {
	_, known, err := t.set.knownMembers(ctx)
	if errors.Is(err, sinks.ErrAbsent) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(known)) {
		one, err := t.partOf(ctx, name)
		if err != nil {
			return err
		}
		err = readback.AbilitiesOf(one).StoredTables(ctx, visit)
		one.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

// storedTables describes the table with statements for Spark SQL.
func (t *trial) storedTables(ctx context.Context, visit func(*readback.StoredTable) error) error {
	table := t.own.table
	v, err := table.loadWithColumns(ctx)
	if v == nil {
		return err
	}
	columns, fields, err := t.rows.StoredColumns(v.Shape())
	if err != nil {
		return table.wrap(err)
	}
	for i := range columns {
		c := &columns[i]
		c.SQL = quote(c.Name)
		c.HasValueSQL = c.SQL + " IS NOT NULL"
		if !fields[i].Required {
			c.EmptySQL = "NULL"
		}
	}
	return visit(&readback.StoredTable{
		Name: table.name, SQL: table.identifier(), Columns: columns,
		Scan: func(ctx context.Context, chosen []int, each func([][]byte)) error {
			read := make([]iceberg.NestedField, len(chosen))
			for i, at := range chosen {
				read[i] = fields[at]
			}
			return table.wrap(table.scanTexts(ctx, v, read, each))
		},
		RemovalSQL: func(column int, path []readback.Step) string { return table.removalSQL(fields[column], path) },
	})
}

// scanTexts reads some columns of all rows. A field may occur several times.
func (t *table) scanTexts(ctx context.Context, v *state.View, fields []iceberg.NestedField, each func([][]byte)) error {
	var ids []int
	for _, f := range fields {
		if !slices.Contains(ids, f.ID) {
			ids = append(ids, f.ID)
		}
	}
	schema, err := v.Shape().Stored(ids...)
	if err != nil {
		return err
	}
	positions, types := make([]int, len(fields)), make([]*parquet.FieldType, len(fields))
	for i, f := range fields {
		positions[i] = slices.Index(ids, f.ID)
		types[i] = schema.TypeOfColumn(positions[i])
	}
	texts := make([][]byte, len(fields))
	return t.files.Scan(ctx, v, 0, allFiles, func(file *tablefile.DataFile) error {
		return t.files.ReadRows(ctx, v, file, schema, func(row *parquet.StoredRow) error {
			for i, f := range fields {
				texts[i] = rowview.TextOf(row, positions[i], f.Type, types[i])
			}
			each(texts)
			return nil
		})
	})
}

// removalSQL clears a member of a struct. UPDATE cannot address the elements of a list, so their
// member is dropped. There is no statement for a map, or for JSON in a string.
func (t *table) removalSQL(f iceberg.NestedField, path []readback.Step) string {
	member, isInList := quote(f.Name), false
	for _, step := range path {
		var ok bool
		switch parent := f.Type.(type) {
		case *iceberg.ListType:
			f, ok, isInList = parent.ElementField(), true, true
		case *iceberg.StructType:
			at := slices.IndexFunc(parent.FieldList, func(f iceberg.NestedField) bool { return f.Name == step.Name })
			f, ok = parent.FieldList[max(at, 0)], at >= 0
		}
		if !ok {
			return ""
		}
		member += "." + quote(f.Name)
	}
	if isInList || f.Required {
		return fmt.Sprintf("ALTER TABLE %s DROP COLUMN %s;", t.identifier(), member)
	}
	return fmt.Sprintf("UPDATE %s SET %s = NULL WHERE %[2]s IS NOT NULL;", t.identifier(), member)
}

// identifier returns the table's name in Spark SQL.
func (t *table) identifier() string { return strings.ReplaceAll(quote(t.name), ".", "`.`") }

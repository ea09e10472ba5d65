package datafile

import (
	"errors"
	"fmt"
	"slices"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed/infer"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/datafile/rowkey"
)

// checkKeyType fails if Iceberg does not allow t for an identifier field. t may be nil.
func checkKeyType(name string, t iceberg.Type) error {
	switch t.(type) {
	case iceberg.NestedType, iceberg.Float32Type, iceberg.Float64Type:
		return fmt.Errorf("column %q has type %v, which cannot be part of a key; choose other key columns, or change the type", name, t)
	}
	return nil
}

// bindKey finds the key and version columns. It must run before bind clears the names of the
// columns that cells and record metadata fill.
func (b *binding) bindKey() error {
	b.version = -1
	if !b.Upserts() || b.keyless {
		return nil
	}
	if err := b.findKey(); err != nil {
		return err
	}
	// The encoding of a key must not depend on the order of the columns in the table or the
	// setting.
	slices.SortFunc(b.key, func(i, k int) int { return b.columns[i].field.ID - b.columns[k].field.ID })
	for _, i := range b.key {
		c := b.columns[i]
		c.key = true
		if err := checkKeyType(c.field.Name, c.field.Type); err != nil {
			return err
		}
	}
	return b.findVersion()
}

func (b *binding) findKey() error {
	for _, name := range b.Key {
		at := lookUp(b.names, name)
		if at < 0 {
			return fmt.Errorf("key specifies column %s, which does not exist in the table; correct the name, or add the column and populate it", name)
		}
		b.key = append(b.key, b.owners[at])
	}
	if len(b.key) > 0 {
		return nil
	}
	for _, id := range b.table.Schema.IdentifierFieldIDs {
		i := slices.IndexFunc(b.columns, func(c *column) bool { return c.field.ID == id })
		if i < 0 {
			return errors.New("one of the table's identifier fields is nested in a struct; set key to top-level columns")
		}
		b.key = append(b.key, i)
	}
	if len(b.key) == 0 {
		return errors.New("the table has no identifier fields; set key to the columns that identify a row")
	}
	return nil
}

func (b *binding) findVersion() error {
	if b.Version == "" {
		return nil
	}
	at := lookUp(b.names, b.Version)
	switch {
	case at < 0 && b.AddColumns:
		return nil
	case at < 0:
		return fmt.Errorf("version specifies column %s, which does not exist in the table; add the column, or set addColumns = true", b.Version)
	}
	b.version = b.owners[at]
	c := b.columns[b.version]
	c.version = true
	if _, nested := c.field.Type.(iceberg.NestedType); nested || c.key {
		return fmt.Errorf("version specifies column %q, which has a nested type or is part of the key; choose a different column", c.field.Name)
	}
	return nil
}

func (b *binding) lacksVersion() bool { return b.Version != "" && b.version < 0 }

// noteEventKey collects the fields in the key of a change event.
func (p *planner) noteEventKey(row *sinks.Row) {
	needsKey := p.Upserts() && len(p.Key) == 0 && p.known == nil
	if !needsKey || len(p.eventKey) > 0 {
		return
	}
	for i, f := range row.Taken {
		if f.Key {
			p.eventKey = append(p.eventKey, []string{p.cells[i].Name})
		}
	}
	for _, f := range row.Fields {
		if f.Key {
			p.eventKey = append(p.eventKey, append([]string{string(f.Name)}, f.Schema.OtherNames()...))
		}
	}
}

// identify marks the key columns of a new table as required, and returns their field IDs.
func (p *planner) identify(fields []iceberg.NestedField) (ids []int, _ error) {
	if !p.Upserts() || p.previews {
		return nil, nil
	}
	key := slices.Clone(p.eventKey)
	for _, name := range p.Key {
		key = append(key, []string{name})
	}
	for _, names := range key {
		i := lookUpAny(namesOf(fields), names, lookUp)
		if i < 0 {
			return nil, fmt.Errorf("key field %s is not mapped to a column; add a column for it to mapping.columns, and list that column in key. "+
				"If the mapping excludes the field, list it in mapping.hash instead", sinks.Private(names[0]))
		}
		if err := checkKeyType(fields[i].Name, fields[i].Type); err != nil {
			return nil, err
		}
		fields[i].Required = true
		ids = append(ids, fields[i].ID)
	}
	if len(ids) == 0 {
		return nil, errors.New("cannot create the table without a key, and the records do not specify one; set key, or create the table with identifier fields")
	}
	return ids, nil
}

// addVersion adds the version column, unless it already exists or is being added for a field.
func (p *proposal) addVersion() {
	if p.Version != "" && lookUp(p.taken, p.Version) < 0 {
		p.addNamed(p.fieldSource(p.Version), infer.Values{})
	}
}

// Keys returns the reader for the keys and versions of a table's rows. It fails if the table has no
// key that the sink can use.
func (w *Writer) Keys(table *Table) (*rowkey.Keys, error) {
	b, err := w.layout.bind(table)
	if err != nil {
		return nil, err
	}
	return b.newKeys(), nil
}

func (b *binding) newKeys() *rowkey.Keys {
	return rowkey.New(&rowkey.Table{
		Columns:     b.columnFields(),
		Schema:      b.schema,
		Key:         b.key,
		Version:     b.version,
		OpID:        b.opID(),
		NameMapping: b.table.Properties[NameMappingKey],
		Project:     b.table.Stored,
	})
}

// opID returns the field ID of the column that stores an event's operation, or 0.
func (b *binding) opID() int {
	for _, c := range b.columns {
		if originOf(c.field.Name) == sinks.OpColumn && !c.key && c.field.Type == (iceberg.StringType{}) {
			return c.field.ID
		}
	}
	return 0
}

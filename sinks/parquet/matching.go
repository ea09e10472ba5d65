package parquet

import (
	"fmt"
	"slices"

	pq "github.com/parquet-go/parquet-go"
)

// matching finds the fields of a schema in a file, by their ids.
type matching struct {
	constants map[int][]byte
	cursors   []*cursor
}

func unsupported(name, problem string) error {
	return fmt.Errorf("%w: field %q %s", ErrUnsupported, name, problem)
}

func (m *matching) matchAll(columns []column, group *pq.Column, ids fieldIDs) (_ []storedField, err error) {
	byID := map[int]*pq.Column{}
	inner := map[int]fieldIDs{}
	for i, stored := range group.Columns() {
		id, below := ids.of(group, i)
		switch {
		case id == 0 && ids.isMapped:
			continue
		case id == 0:
			return nil, unsupported(stored.Name(), "has no ID, and no name mapping applies to the file")
		case byID[id] != nil:
			return nil, unsupported(stored.Name(), "does not have a unique ID")
		}
		byID[id], inner[id] = stored, below
	}
	fields := make([]storedField, len(columns))
	for i := range columns {
		f := &fields[i]
		f.column = &columns[i]
		if stored := byID[f.column.ID]; stored != nil {
			err = m.match(f, stored, inner[f.column.ID])
		} else {
			f.constant, err = m.constantOf(f.column)
		}
		if err != nil {
			return nil, err
		}
	}
	return fields, nil
}

func (m *matching) match(f *storedField, stored *pq.Column, ids fieldIDs) (err error) {
	c, first := f.column, len(m.cursors)
	f.defined, f.repeated = stored.MaxDefinitionLevel(), stored.MaxRepetitionLevel()
	switch {
	case stored.Repeated(), stored.Leaf() == c.nested():
		return unsupported(stored.Name(), "is not of type "+c.typeName())
	case stored.Leaf():
		m.addCursor(stored)
		f.convert, err = c.conversionFrom(stored)
	case c.Type == Struct:
		f.parts, err = m.matchAll(c.parts, stored, ids)
		f.probes = len(m.cursors) == first
		if f.probes {
			m.addCursor(stored)
		}
	default:
		f.parts, err = m.matchElements(c, stored, ids)
	}
	f.cursors = m.cursors[first:]
	return err
}

func (m *matching) matchElements(c *column, stored *pq.Column, ids fieldIDs) ([]storedField, error) {
	inner := stored.Columns()
	if len(inner) != 1 || !inner[0].Repeated() {
		return nil, unsupported(stored.Name(), "is not of type "+c.typeName())
	}
	parts, err := m.matchAll(c.parts, inner[0], ids.elements())
	if slices.ContainsFunc(parts, func(f storedField) bool { return f.constant != nil }) {
		return nil, unsupported(stored.Name(), "does not use the three-level structure of a list or map")
	}
	return parts, err
}

// addCursor adds the first leaf of a field.
func (m *matching) addCursor(stored *pq.Column) {
	for !stored.Leaf() {
		stored = stored.Columns()[0]
	}
	m.cursors = append(m.cursors, &cursor{leaf: stored.Index()})
}

// constantOf returns the cell of a field that the file lacks.
func (m *matching) constantOf(c *column) ([]byte, error) {
	value, given := m.constants[c.ID]
	switch {
	case given && c.Type == Decimal:
		return c.appendUnscaled([]byte{cellValue}, value)
	case given && (c.width == 0 || c.width == len(value)):
		return c.appendStored(nil, value), nil
	case c.Required, m.hasConstant(*c):
		return nil, unsupported(c.Name, "is missing")
	}
	return c.appendZeros(nil), nil
}

func (m *matching) hasConstant(c column) bool {
	_, given := m.constants[c.ID]
	return given || slices.ContainsFunc(c.parts, m.hasConstant)
}

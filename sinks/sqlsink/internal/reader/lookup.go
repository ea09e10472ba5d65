package reader

import (
	"context"
	"strings"

	"forebay/internal/readback"
	"forebay/internal/typed"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// KeySelector is an optional part of a Dialect. It lets an audit select rows by their keys.
type KeySelector interface {
	// KeyColumn returns a key column of a stored table in a form that compares as the key's index does.
	KeyColumn(t *sqlmodel.Table, c *sqlmodel.Column) string
	// KeyLiteral returns an SQL literal that equals the value as the column stores it, or "" if
	// there is no such literal.
	KeyLiteral(c *sqlmodel.Column, v *typed.Value) string
}

// UseLocators implements [readback.Abilities.UseLocators].
func (r *keyReader) UseLocators() { _, r.locates = r.layout.Dialect.(KeySelector) }

// locatorOf returns the locator of a row. Its Key is a literal if the table's key has one column,
// and otherwise the SQL condition that selects the row.
func (r *keyReader) locatorOf(t *readTable, values []typed.Value) readback.Locator {
	switch {
	case !r.locates:
		return readback.Locator{}
	case t.Stored == nil:
		return readback.Locator{Table: t.Name, Key: "NULL"}
	}
	selector := r.layout.Dialect.(KeySelector)
	var literals []string
	var columns []*sqlmodel.Column
	for i := range t.Columns {
		if c := &t.Columns[i]; c.Key {
			if sqlmodel.StoredOf(c) == nil {
				return readback.Locator{}
			}
			columns = append(columns, c)
			literals = append(literals, selector.KeyLiteral(c, &values[i]))
		}
	}
	if len(literals) == 1 {
		return readback.Locator{Table: t.Name, Key: literals[0]}
	}
	for i, c := range columns {
		if literals[i] == "" {
			return readback.Locator{}
		}
		literals[i] = selector.KeyColumn(t.Table, c) + " = " + literals[i]
	}
	return readback.Locator{Table: t.Name, Key: strings.Join(literals, " AND ")}
}

// FindKeyed implements [readback.Abilities.FindKeyed]. It holds a connection only during each query.
func (r *keyReader) FindKeyed(ctx context.Context, locators readback.Locators, each func(*readback.KeyedRow) error) error {
	read := map[*readTable]bool{}
	err := locators(func(table string, keys []string) error {
		t := r.tables[table]
		if t.Stored == nil {
			return nil
		}
		read[t] = true
		return r.scanTable(ctx, t, " WHERE "+r.conditionFor(t, keys), func(values []typed.Value) error { return r.emitRow(t, values, each) })
	})
	for t := range read {
		if err == nil {
			err = r.checkUnaltered(ctx, t)
		}
	}
	return err
}

func (r *keyReader) conditionFor(t *readTable, keys []string) string {
	names := sqlmodel.KeyNames(t.Table)
	if len(names) > 1 {
		return strings.Join(keys, " OR ")
	}
	return r.layout.Dialect.(KeySelector).KeyColumn(t.Table, sqlmodel.ColumnNamed(t.Table, names[0])) + " IN (" + strings.Join(keys, ", ") + ")"
}

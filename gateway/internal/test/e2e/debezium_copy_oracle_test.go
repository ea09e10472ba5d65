package e2e_test

import (
	"cmp"
	"database/sql"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// shownDifferences limits the differences that a failure lists for each table.
const shownDifferences = 5

type tableColumn struct{ name, kind string }

// tableContent is a table of the source, with its rows by key.
type tableContent struct {
	columns []tableColumn
	rows    map[string][]string
}

// texts returns a query's rows, in which NULL differs from any text.
func (e *copyEngine) texts(database, query string) (rows [][]string, err error) {
	result, err := e.open(database).QueryContext(e.t.Context(), query)
	if err != nil {
		return nil, err
	}
	defer result.Close()
	names, err := result.Columns()
	if err != nil {
		return nil, err
	}
	values, targets := make([]sql.NullString, len(names)), make([]any, len(names))
	for i := range values {
		targets[i] = &values[i]
	}
	for result.Next() {
		if err := result.Scan(targets...); err != nil {
			return nil, err
		}
		row := slices.Repeat([]string{"\x00NULL"}, len(values))
		for i, v := range values {
			if v.Valid {
				row[i] = v.String
			}
		}
		rows = append(rows, row)
	}
	return rows, result.Err()
}

func (e *copyEngine) catalog(database string) (map[string][]tableColumn, error) {
	rows, err := e.texts(database, e.columnsQuery)
	tables := map[string][]tableColumn{}
	for _, row := range rows {
		tables[row[0]] = append(tables[row[0]], tableColumn{name: row[1], kind: row[2]})
	}
	return tables, err
}

func (e *copyEngine) readSource() (map[string]tableContent, error) {
	catalog, err := e.catalog(sourceDatabase)
	if err != nil {
		return nil, err
	}
	tables := map[string]tableContent{}
	for table, columns := range catalog {
		rows, err := e.readTable(sourceDatabase, table, columns, columns)
		if err != nil {
			return nil, fmt.Errorf("reading the source's table %s: %w", table, err)
		}
		tables[table] = tableContent{columns, rows}
	}
	return tables, nil
}

// isUnsent reports whether a copy cannot have a column. The source's schema computes it instead.
func (e *copyEngine) isUnsent(database, table, column string) bool {
	return database == createdDatabase && slices.Contains(e.unsent, table+"."+column)
}

// readTable reads the source's columns from a table that has the columns own.
func (e *copyEngine) readTable(database, table string, source, own []tableColumn) (map[string][]string, error) {
	var expressions []string
	for _, c := range source {
		i := slices.IndexFunc(own, func(o tableColumn) bool { return o.name == c.name })
		switch {
		case e.isUnsent(database, table, c.name):
			expressions = append(expressions, "NULL")
		case i < 0:
			return nil, fmt.Errorf("column %s is missing", c.name)
		default:
			expressions = append(expressions, fmt.Sprintf(cmp.Or(e.asText[c.kind+" "+own[i].kind], e.asText[c.kind], e.asText[""]), c.name))
		}
	}
	list, err := e.texts(database, "SELECT "+strings.Join(expressions, ", ")+" FROM "+table)
	if err != nil {
		return nil, fmt.Errorf("reading the columns %v: %w", own, err)
	}
	keyColumns := 1
	if withoutSchema(table) == "items" {
		keyColumns = 2
	}
	rows := map[string][]string{}
	for _, row := range list {
		key := strings.Join(row[:keyColumns], ", ")
		if rows[key] != nil {
			return nil, fmt.Errorf("key %s has several rows", key)
		}
		rows[key] = row
	}
	return rows, nil
}

// differences compares each table of the source with the table of the same name in a copy.
func (e *copyEngine) differences(source map[string]tableContent, database string) (found []string) {
	catalog, err := e.catalog(database)
	if err != nil {
		return []string{err.Error()}
	}
	for _, table := range slices.Sorted(maps.Keys(source)) {
		if catalog[table] == nil {
			found = append(found, fmt.Sprintf("table %s is missing among %q", table, slices.Sorted(maps.Keys(catalog))))
			continue
		}
		rows, err := e.readTable(database, table, source[table].columns, catalog[table])
		if err != nil {
			found = append(found, fmt.Sprintf("table %s: %v", table, err))
			continue
		}
		all := source[table].compare(rows, func(column string) bool { return e.isUnsent(database, table, column) })
		slices.Sort(all)
		for i, difference := range all[:min(len(all), shownDifferences)] {
			found = append(found, fmt.Sprintf("table %s (%d of %d): %s", table, i+1, len(all), difference))
		}
	}
	return found
}

func (c tableContent) compare(copied map[string][]string, skips func(column string) bool) (found []string) {
	for key := range copied {
		if c.rows[key] == nil {
			found = append(found, fmt.Sprintf("key %s is only in the copy", key))
		}
	}
	for key, want := range c.rows {
		got := copied[key]
		if got == nil {
			found = append(found, fmt.Sprintf("key %s is only in the source", key))
			continue
		}
		for i, column := range c.columns {
			if got[i] != want[i] && !skips(column.name) {
				found = append(found, fmt.Sprintf("key %s, column %s: the source has %.100q, the copy has %.100q", key, column.name, want[i], got[i]))
			}
		}
	}
	return found
}

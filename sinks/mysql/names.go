package mysql

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"forebay/sinks/internal/tablename"
	"forebay/sinks/sqlsink"
)

var (
	_ sqlsink.NamesakeFinder = (*conn)(nil)
	_ tablename.Shadower     = (*conn)(nil)
)

// Namesake implements [sqlsink.NamesakeFinder].
func (c *conn) Namesake(ctx context.Context, table string) (meant, why string, err error) {
	if strings.Contains(table, "{") {
		return "", "", nil
	}
	if _, err := c.Query(ctx, "SELECT 1 FROM "+quote(table)+" LIMIT 0"); !sqlsink.NoTable.Is(err) {
		return "", "", unlessRefused(err)
	}
	bare := strings.ReplaceAll(table, "`", "")
	if meant, err = c.spelling(ctx, c.database, bare); meant != "" || err != nil {
		return meant, "The sink uses names exactly as written, including their case and any quotes", err
	}
	const dot = "A dot is treated as part of the table name"
	switch database, name, _ := strings.Cut(bare, "."); {
	case name == "":
		return "", "", nil
	case strings.EqualFold(database, c.database) && table == c.settings.Table:
		return name, dot, nil
	default:
		meant, err = c.spelling(ctx, database, name)
		return meant, fmt.Sprintf("%s, and database %s can be selected only in the connection settings", dot, quote(database)), err
	}
}

// Shadowed implements [tablename.Shadower].
func (c *conn) Shadowed(ctx context.Context, name string) (other, advice string, err error) {
	database, table, _ := strings.Cut(name, ".")
	if table, err = c.spelling(ctx, database, table); table == "" {
		return "", "", err
	}
	return quote(database) + "." + quote(table), "A MySQL sink writes only to the database in its connection settings, " +
		"so configure one sink for each database, with a table setting that has no dot", nil
}

// spelling returns the table of a database that has this name in any case, or "".
func (c *conn) spelling(ctx context.Context, database, name string) (string, error) {
	tables, err := c.Query(ctx, "SHOW TABLES FROM "+quote(database))
	if i := slices.IndexFunc(tables, func(row []string) bool { return strings.EqualFold(row[0], name) }); i >= 0 {
		return tables[i][0], nil
	}
	return "", unlessRefused(err)
}

// TableNames lists the tables and views of the sink's database.
func (c *conn) TableNames(ctx context.Context) ([]string, error) {
	found, err := c.Query(ctx, "SHOW TABLES FROM "+quote(c.database))
	return slices.Concat(found...), unlessRefused(err)
}

package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/sinks/sqlsink"
)

// detail is the Detail of a stored table.
type detail struct {
	// serial is the column with AUTO_INCREMENT, or "".
	serial string
	// ordered is true if the order of deletes matters: the table has triggers, or refers to
	// itself.
	ordered bool
	// attributes has, for each column, what follows its type in SHOW CREATE TABLE.
	attributes map[string]string
	// computedDefaults marks the columns whose default may be an expression.
	computedDefaults map[string]bool
}

func detailOf(stored *sqlsink.Stored) *detail { return stored.Detail.(*detail) }

// maxFileBytes bounds the name of a table's file, without its extension.
const maxFileBytes = 250

// fileBytes returns the most bytes that a table's name takes as the name of a file. The server
// writes - as @002d.
func fileBytes(name string) (n int) {
	for _, r := range sqlsink.LowerASCII(name) {
		n++
		if r != '_' && (r < 'a' || r > 'z') && (r < '0' || r > '9') {
			n += 4
		}
	}
	return n
}

func (c *conn) Describe(ctx context.Context, name string) (*sqlsink.Stored, error) {
	if exists, err := c.lockDefinition(ctx, name); !exists {
		return nil, err
	}
	return c.readDefinition(ctx, name)
}

// lockDefinition reads from a table, which locks its definition until the transaction ends.
func (c *conn) lockDefinition(ctx context.Context, name string) (exists bool, err error) {
	_, err = c.Query(ctx, "SELECT 1 FROM "+quote(name)+" LIMIT 0")
	switch number := numberOf(err); {
	case (sqlsink.NoTable.Is(err) || number == errNoFile) && fileBytes(name) > maxFileBytes:
		return false, sqlsink.Misfit.Mark(errors.New("the table name is too long for the server's file names: use fewer characters other than A to Z, digits and _"))
	case sqlsink.NoTable.Is(err):
		return false, nil
	case number == errWrongTableName || number == errNameTooLong || number == errPathTooLong:
		return false, sqlsink.Misfit.Mark(err)
	}
	return err == nil, err
}

func (c *conn) readDefinition(ctx context.Context, name string) (*sqlsink.Stored, error) {
	tables, err := c.Query(ctx, `SELECT table_name, engine, (SELECT transactions FROM information_schema.ENGINES e WHERE e.engine = t.engine),
			EXISTS (SELECT 1 FROM information_schema.TRIGGERS WHERE event_object_schema = DATABASE() AND event_object_table = ?),
			(SELECT MAX(referenced_table_name = table_name) FROM information_schema.KEY_COLUMN_USAGE WHERE table_schema = DATABASE() AND table_name = ?)
		FROM information_schema.TABLES t WHERE table_schema = DATABASE() AND table_name = ?`, name, name, name)
	if err != nil || len(tables) == 0 {
		return nil, err
	}
	is := tables[max(0, slices.IndexFunc(tables, func(row []string) bool { return row[0] == name }))]
	referred, err := c.isReferred(ctx, is[0])
	if err != nil {
		return nil, err
	}
	refers, ordered := is[4] != "", is[3] == "1" || is[4] == "1"
	if c.settings.Replica { // only the triggers remain
		refers, ordered = false, is[3] == "1"
	}
	stored := &sqlsink.Stored{
		Name: is[0], Triggers: refers || referred || ordered, OnlyRefers: refers && !referred && !ordered,
		Detail: &detail{ordered: ordered, computedDefaults: map[string]bool{}},
	}
	switch {
	case is[1] == "":
		stored.Unfit = "the name refers to a view, and the sink cannot determine whether its underlying tables support transactions"
	case is[2] != "YES":
		stored.Unfit = fmt.Sprintf("the table's storage engine %s does not support transactions: use ALTER TABLE … ENGINE=InnoDB", is[1])
	}
	if err := c.describeColumns(ctx, name, stored); err != nil {
		return nil, err
	}
	if err := c.readAttributes(ctx, stored); err != nil {
		return nil, err
	}
	return stored, c.findJSON(ctx, stored)
}

func (c *conn) describeColumns(ctx context.Context, name string, stored *sqlsink.Stored) error {
	const none = "\x00none" // "" is a default too
	columns, err := c.query(ctx, none, "SHOW FULL COLUMNS FROM "+quote(name))
	if err != nil {
		return err
	}
	generated, collated := map[string]bool{}, map[string]bool{}
	for _, row := range columns {
		nullable, fallback, extra := row[3], row[5], row[6]
		serial := strings.Contains(extra, "auto_increment")
		if serial {
			detailOf(stored).serial = row[0]
		}
		if strings.Contains(extra, "DEFAULT_GENERATED") || strings.Contains(fallback, "(") { // MariaDB shows only the call
			detailOf(stored).computedDefaults[row[0]] = true
		}
		generated[row[0]] = strings.Contains(extra, " GENERATED")
		typ := typeOf(row[1])
		collated[row[0]] = row[2] != none && (row[2] != c.collation || typ.Base == "char") // CHAR drops trailing spaces
		stored.Columns = append(stored.Columns, sqlsink.StoredColumn{
			Name: row[0], Type: typ, Nullable: nullable == "YES", HasDefault: serial || fallback != none,
			Computed: generated[row[0]] || (serial && row[0] == "forebay_id"), Comment: row[8],
		})
	}
	parts, err := c.Query(ctx, "SHOW INDEX FROM "+quote(name)+" WHERE Non_unique = 0")
	for _, row := range parts {
		index, column, prefix := row[2], row[4], row[7]
		if n := len(stored.Unique); n == 0 || stored.Unique[n-1].Name != index {
			stored.Unique = append(stored.Unique, sqlsink.Index{Name: index, Whole: true, Primary: index == "PRIMARY", Bytewise: true})
		}
		if generated[column] {
			column = ""
		}
		x := &stored.Unique[len(stored.Unique)-1]
		x.Columns, x.Whole = append(x.Columns, column), x.Whole && prefix == ""
		x.Bytewise = x.Bytewise && !collated[column]
	}
	return err
}

// isReferred tells whether a foreign key refers to a table. That matters only for the order among
// several tables, and not at all if replica is set. MariaDB opens all tables to answer, so a
// transaction asks once.
func (c *conn) isReferred(ctx context.Context, name string) (bool, error) {
	if c.referred == nil && !c.settings.Replica && strings.Contains(c.settings.Table, "{") {
		rows, err := c.Query(ctx, `SELECT DISTINCT referenced_table_name FROM information_schema.KEY_COLUMN_USAGE
			WHERE table_schema = DATABASE() AND referenced_table_schema = DATABASE()`)
		if err != nil {
			return false, err
		}
		c.referred = map[string]bool{}
		for _, row := range rows {
			c.referred[strings.ToLower(row[0])] = true
		}
	}
	return c.referred[strings.ToLower(name)], nil
}

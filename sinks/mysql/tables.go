package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/sinks/sqlsink"
)

func ownTable(name, columns string) sqlsink.OwnTable {
	return sqlsink.OwnTable{Name: name, SQL: "CREATE TABLE IF NOT EXISTS " + name + " (" + columns + ") ENGINE=InnoDB ROW_FORMAT=DYNAMIC DEFAULT CHARSET=utf8mb4"}
}

const laneColumns = "target VARBINARY(512), log_id VARBINARY(128), lane BIGINT, "

func (*conn) OwnTables() []sqlsink.OwnTable {
	return []sqlsink.OwnTable{
		ownTable("forebay_sinks", `target VARBINARY(512) PRIMARY KEY, format INT NOT NULL, gateway TEXT NOT NULL, log_id TEXT NOT NULL,
			sink TEXT NOT NULL, node TEXT, generation BIGINT NOT NULL, renamed INT NOT NULL DEFAULT 0`),
		ownTable("forebay_lanes", laneColumns+`term BIGINT NOT NULL, next BIGINT NOT NULL, pruned_below BIGINT NOT NULL,
			had BIGINT NOT NULL DEFAULT 0, writes BIGINT NOT NULL DEFAULT 0, PRIMARY KEY (target, log_id, lane)`),
		ownTable("forebay_ledger", laneColumns+"seq BIGINT, gateway TEXT NOT NULL, sink TEXT NOT NULL, term BIGINT NOT NULL, "+
			"at BIGINT NOT NULL, `rows` BIGINT NOT NULL, PRIMARY KEY (target, log_id, lane, seq)"),
		ownTable("forebay_locks", "name VARBINARY(600) PRIMARY KEY"),
	}
}

// maxKeyBytes is InnoDB's bound for a key. fixedKeyBytes is enough for any number or time.
const (
	maxKeyBytes   = 3072
	fixedKeyBytes = 32
)

// unbounded tells whether a type needs a length before it can be part of a key.
func unbounded(c *sqlsink.Column) bool {
	return strings.HasSuffix(c.Base, "text") || strings.HasSuffix(c.Base, "blob")
}

// keyShare returns the bytes of the key that each of its unbounded columns gets.
func keyShare(t *sqlsink.Table) int {
	left, shares := maxKeyBytes, 0
	for i := range t.Columns {
		switch c := &t.Columns[i]; {
		case !c.Key:
		case unbounded(c):
			shares++
		default:
			_, length := sqlsink.SplitType(c.SQL)
			left -= max(fixedKeyBytes, 4*length)
		}
	}
	return left / max(shares, 1)
}

// CreateSQL adds an invisible primary key to a table without a key, because many servers require a
// primary key.
func (c *conn) CreateSQL(t *sqlsink.Table) string {
	columns := sqlsink.List(t.Columns, func(_ int, c *sqlsink.Column) string {
		sql := c.SQL
		if c.Key && unbounded(c) {
			if sql = fmt.Sprintf("VARBINARY(%d)", keyShare(t)); c.Class == sqlsink.Text {
				sql = fmt.Sprintf("VARCHAR(%d)", keyShare(t)/4)
			}
		}
		if c.NotNull() {
			sql += " NOT NULL"
		}
		return quote(c.Name) + " " + sql
	})
	key := sqlsink.List(t.Columns, func(_ int, c *sqlsink.Column) string {
		if c.Key {
			return quote(c.Name)
		}
		return ""
	})
	if key == "" {
		columns, key = columns+", forebay_id BIGINT UNSIGNED NOT NULL AUTO_INCREMENT INVISIBLE", "forebay_id"
	}
	return "CREATE TABLE IF NOT EXISTS " + quote(t.Name) + " (" + columns + ", PRIMARY KEY (" + key + ")) " +
		"ENGINE=InnoDB ROW_FORMAT=DYNAMIC DEFAULT CHARSET=utf8mb4 COLLATE=" + c.collation
}

func (*conn) AddSQL(t *sqlsink.Table, c *sqlsink.Column) string {
	return "ALTER TABLE " + quote(t.Name) + " ADD COLUMN " + quote(c.Name) + " " + c.SQL
}

// serials is the Detail of a table. It names the columns with AUTO_INCREMENT.
type serials []string

// maxFileBytes bounds the name of a table's file, without its extension.
const maxFileBytes = 250

// fileBytes returns the most bytes that a table's name takes as the name of a file. The server
// writes - as @002d.
func fileBytes(name string) (n int) {
	for _, r := range sqlsink.LowerASCII(name) {
		if n++; r != '_' && (r < 'a' || r > 'z') && (r < '0' || r > '9') {
			n += 4
		}
	}
	return n
}

// Describe first reads from the table. That locks its definition until the transaction ends.
func (c *conn) Describe(ctx context.Context, name string) (*sqlsink.Stored, error) {
	_, err := c.Query(ctx, "SELECT 1 FROM "+quote(name)+" LIMIT 0")
	switch number := numberOf(err); {
	case (sqlsink.NoTable.Is(err) || number == errNoFile) && fileBytes(name) > maxFileBytes:
		return nil, sqlsink.Misfit.Mark(errors.New("the name is too long for the server's files: use fewer characters besides A to Z, digits and _"))
	case sqlsink.NoTable.Is(err):
		return nil, nil
	case number == errWrongTableName || number == errNameTooLong || number == errPathTooLong:
		return nil, sqlsink.Misfit.Mark(err)
	case err != nil:
		return nil, err
	}
	tables, err := c.Query(ctx, `SELECT table_name, engine, (SELECT transactions FROM information_schema.ENGINES e WHERE e.engine = t.engine),
			EXISTS (SELECT 1 FROM information_schema.TRIGGERS WHERE event_object_schema = DATABASE() AND event_object_table = ?)
			OR EXISTS (SELECT 1 FROM information_schema.KEY_COLUMN_USAGE WHERE table_schema = DATABASE() AND table_name = ? AND referenced_table_name IS NOT NULL)
		FROM information_schema.TABLES t WHERE table_schema = DATABASE() AND table_name = ?`, name, name, name)
	if err != nil || len(tables) == 0 {
		return nil, err
	}
	is := tables[max(0, slices.IndexFunc(tables, func(row []string) bool { return row[0] == name }))]
	stored := &sqlsink.Stored{Name: is[0], Triggers: is[3] != "0"}
	switch {
	case is[1] == "":
		stored.Unfit = "it is a view, and the sink cannot tell whether its tables have transactions"
	case is[2] != "YES":
		stored.Unfit = fmt.Sprintf("its engine %s has no transactions: use ALTER TABLE … ENGINE=InnoDB", is[1])
	}
	return stored, c.describeColumns(ctx, name, stored)
}

func (c *conn) describeColumns(ctx context.Context, name string, stored *sqlsink.Stored) error {
	columns, err := c.Query(ctx, "SHOW COLUMNS FROM "+quote(name))
	if err != nil {
		return err
	}
	var counted serials
	generated := map[string]bool{}
	for _, row := range columns {
		stored.Columns = append(stored.Columns, sqlsink.StoredColumn{Name: row[0], Type: typeOf(row[1]), Nullable: row[2] == "YES"})
		generated[row[0]] = strings.Contains(row[5], " GENERATED")
		if strings.Contains(row[5], "auto_increment") {
			counted = append(counted, row[0])
		}
	}
	stored.Detail = counted
	parts, err := c.Query(ctx, "SHOW INDEX FROM "+quote(name)+" WHERE Non_unique = 0")
	for _, row := range parts {
		index, column, prefix := row[2], row[4], row[7]
		if n := len(stored.Unique); n == 0 || stored.Unique[n-1].Name != index {
			stored.Unique = append(stored.Unique, sqlsink.Index{Name: index, Whole: true})
		}
		if generated[column] {
			column = ""
		}
		x := &stored.Unique[len(stored.Unique)-1]
		x.Columns, x.Whole = append(x.Columns, column), x.Whole && prefix == ""
	}
	return err
}

// checkIndexes refuses a second unique index in a table that is written by key. MySQL updates the
// row that conflicts in any of them, so a record could overwrite the row of another key.
func checkIndexes(t *sqlsink.Table) error {
	for _, x := range t.Stored.Unique {
		if t.Mode != sqlsink.Insert && !x.Covers(t) && !hasSerial(t, x) {
			return sqlsink.Misfit.Mark(fmt.Errorf("its unique index %s is not the key, so a record could overwrite the row of another key: make that index not unique", quote(x.Name)))
		}
	}
	return nil
}

// hasSerial tells whether an index has a column with AUTO_INCREMENT that the sink does not write.
func hasSerial(t *sqlsink.Table, x sqlsink.Index) bool {
	return slices.ContainsFunc(x.Columns, func(name string) bool {
		return slices.Contains(t.Stored.Detail.(serials), name) &&
			!slices.ContainsFunc(t.Columns, func(c sqlsink.Column) bool { return c.Name == name })
	})
}

// onlySerialsConflict tells whether a duplicate key must come from the server's own ids.
func onlySerialsConflict(t *sqlsink.Table) bool {
	return !t.Stored.Triggers && !slices.ContainsFunc(t.Stored.Unique, func(x sqlsink.Index) bool { return !hasSerial(t, x) })
}

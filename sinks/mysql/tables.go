package mysql

import (
	"cmp"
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

func (*dialect) OwnTables() []sqlsink.OwnTable {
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

// typeSQL returns a column's type, with a length if the key needs one.
func typeSQL(t *sqlsink.Table, c *sqlsink.Column) string {
	switch {
	case !c.Key || !unbounded(c):
		return c.SQL
	case c.Class == sqlsink.Text:
		return fmt.Sprintf("VARCHAR(%d)", keyShare(t)/4)
	}
	return fmt.Sprintf("VARBINARY(%d)", keyShare(t))
}

// CreateSQL adds an invisible primary key to a table without a key, because many servers require a
// primary key.
func (c *conn) CreateSQL(t *sqlsink.Table) string {
	columns := sqlsink.List(t.Columns, func(_ int, c *sqlsink.Column) string {
		sql := typeSQL(t, c)
		if c.NotNull() {
			sql += " NOT NULL"
		}
		return quote(c.Name) + " " + sql + flagSQL(c) + commentSQL(c)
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
	if x, ok := t.AuditIndex(); ok {
		columns += ", " + indexClause(x)
	}
	return "CREATE TABLE IF NOT EXISTS " + quote(t.Name) + " (" + columns + ", PRIMARY KEY (" + key + ")) " +
		"ENGINE=InnoDB ROW_FORMAT=DYNAMIC DEFAULT CHARSET=utf8mb4 COLLATE=" + c.collation
}

func (*conn) AddSQL(t *sqlsink.Table, c *sqlsink.Column) string {
	return "ALTER TABLE " + quote(t.Name) + " " + addClause(c)
}

func addClause(c *sqlsink.Column) string {
	return "ADD COLUMN " + quote(c.Name) + " " + c.SQL + flagSQL(c) + commentSQL(c)
}

func flagSQL(c *sqlsink.Column) string {
	if !c.MarksDeleted {
		return ""
	}
	return " NOT NULL DEFAULT FALSE"
}

func commentSQL(c *sqlsink.Column) string {
	if c.Comment == "" {
		return ""
	}
	return " COMMENT '" + c.Comment + "'"
}

// LockDefinitions implements [sqlsink.DefinitionLocker]. It takes a named lock, because each change
// commits. A server without named locks goes on without one.
func (c *conn) LockDefinitions(ctx context.Context, change func() error) error {
	name := "forebay define " + sqlsink.Digest(c.database, c.settings.Table)
	lock := "SELECT GET_LOCK(?, 30)"
	if c.brief {
		lock = "SELECT GET_LOCK(?, 1)"
	}
	granted, err := c.Query(ctx, lock, name)
	switch {
	case unlessRefused(err) != nil:
		return err
	case err != nil:
		return change()
	case granted[0][0] != "1":
		return sqlsink.LockWait.Mark(errors.New("another lane is altering the table; the batch will be retried"))
	}
	err = change()
	return cmp.Or(c.Exec(ctx, "DO RELEASE_LOCK(?)", name), err)
}

// AlterKeySQL implements [sqlsink.Alterer]. The columns of text share the bytes of the key anew.
func (*dialect) AlterKeySQL(t *sqlsink.Table, _ *sqlsink.Index, columns []string) string {
	changed := &sqlsink.Table{Columns: slices.Clone(t.Columns)}
	for i := range changed.Columns {
		c := &changed.Columns[i]
		if c.Key && c.Limit > 255 {
			c.Type = typeOf("LONGTEXT")
		}
		c.Key = slices.Contains(columns, quote(c.Name))
	}
	sql := "ALTER TABLE " + quote(t.Stored.Name)
	for _, c := range changed.Columns {
		if c.Key && unbounded(&c) {
			typ := typeSQL(changed, &c)
			sql += " MODIFY " + quote(c.Name) + " " + typ + adaptAttributes(detailOf(t.Stored).attributes[c.Name], typeOf(typ)) + ","
		}
	}
	return sql + " DROP PRIMARY KEY, ADD PRIMARY KEY (" + strings.Join(columns, ", ") + ")"
}

package dbengine

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/readback"
)

// mysql also serves MariaDB.
type mysql struct{}

// mysqlSettings fix the text of all values.
const mysqlSettings = "SET time_zone = '+00:00', sql_mode = ''"

func (mysql) setUp(ctx context.Context, session readback.Session) error {
	_, err := session.Query(ctx, fmt.Sprintf("%s /*!50708 , max_execution_time = %d */ /*M!100101 , max_statement_time = %.0f */",
		mysqlSettings, statementLimit.Milliseconds(), statementLimit.Seconds()))
	return err
}

func (mysql) withSettings(sql string) string { return sql }

func (mysql) chooseHash(context.Context, *DB, *DB) error { return nil }

// RowHash uses SHA-2, because newer servers lack MD5. QUOTE distinguishes NULL, and delimits the values.
func (mysql) RowHash(values []string) string {
	row := "CONCAT_WS('', QUOTE(" + strings.Join(values, "), QUOTE(") + "))"
	return "IFNULL(CAST(CONV(LEFT(SHA2(" + row + ", 256), 15), 16, 10) AS UNSIGNED), 0)"
}

func (mysql) Quote(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

// Literal means the same with any SQL mode and any character set of the client.
func (mysql) Literal(text string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' || r == '\\' }) {
		return "_utf8mb4 X'" + hex.EncodeToString([]byte(text)) + "'"
	}
	return "'" + strings.ReplaceAll(text, "'", "''") + "'"
}

// Beyond spells the comparison out, because MySQL uses no range of an index for a row constructor.
func (m mysql) Beyond(columns []string, operator string, literals []string) string {
	if len(columns) == 1 {
		return columns[0] + " " + operator + " " + literals[0]
	}
	return fmt.Sprintf("(%s %s %s OR (%[1]s = %[3]s AND %s))", columns[0], operator[:1], literals[0], m.Beyond(columns[1:], operator, literals[1:]))
}

func (mysql) NewUUID() string { return "UUID()" }

func (mysql) Isolate(table *Table, statements []string) ([]string, bool) {
	return slices.Concat([]string{mysqlSettings + ", foreign_key_checks = 0", "BEGIN"}, statements,
		[]string{"COMMIT", "SET time_zone = DEFAULT, sql_mode = DEFAULT, foreign_key_checks = 1"}), !table.hasTriggers
}

func (mysql) List(ctx context.Context, db *DB) (database string, tables []Entry, err error) {
	current, err := db.Query(ctx, "SELECT DATABASE()")
	if err != nil {
		return "", nil, err
	}
	database = current[0][0]
	rows, err := db.Query(ctx, `SELECT table_schema, table_name FROM information_schema.TABLES WHERE table_type IN ('BASE TABLE', 'SYSTEM VERSIONED')
	AND table_schema NOT IN ('mysql', 'sys', 'performance_schema') ORDER BY 1, 2`)
	for _, row := range rows {
		tables = append(tables, Entry{Name: Name{row[0], row[1]}, IsElsewhere: row[0] != database})
	}
	return database, tables, err
}

func (m mysql) Describe(ctx context.Context, db *DB, sqlName string) (*Table, error) {
	// Without a privilege for all columns, this fails, whereas the catalog would omit some.
	if _, err := db.Query(ctx, "SELECT * FROM "+sqlName+" LIMIT 0"); err != nil {
		return nil, err
	}
	rows, err := db.Query(ctx, "SELECT CONCAT_WS(' ', @@hostname, @@port, @@datadir, @@server_id), DATABASE()")
	if err != nil {
		return nil, err
	}
	database := m.Quote(rows[0][1]) + "."
	t := &Table{From: sqlName, Identity: rows[0][0] + database + strings.TrimPrefix(sqlName, database)}
	if rows, err = db.Query(ctx, "SHOW FULL COLUMNS FROM "+sqlName); err != nil {
		return nil, err
	}
	for _, row := range rows {
		base, _, _ := strings.Cut(strings.ReplaceAll(row[1], " ", "("), "(")
		t.Columns = append(t.Columns, Column{Name: row[0], Declared: row[1], base: base, collation: row[2], NotNull: row[3] == "NO"})
	}
	if rows, err = db.Query(ctx, "SHOW INDEX FROM "+sqlName+" WHERE Key_name = 'PRIMARY'"); err != nil {
		return nil, err
	}
	for _, row := range rows {
		t.PrimaryKey = append(t.PrimaryKey, row[4])
	}
	rows, err = db.Query(ctx, `SELECT event_object_table FROM information_schema.TRIGGERS
WHERE event_object_schema = DATABASE() AND event_manipulation <> 'INSERT'`)
	t.hasTriggers = slices.ContainsFunc(rows, func(row []string) bool { return strings.EqualFold(m.Quote(row[0]), sqlName) })
	return t, err
}

package lasttables

import (
	"crypto/rand"
	"database/sql"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
	_ "modernc.org/sqlite"

	"forebay/internal/test/testserver"
)

// dialect has what differs between the SQL databases.
type dialect struct {
	types typeTable
	// quoteMark surrounds an identifier.
	quoteMark string
	// selector is the format of an expression that returns a column's value without conversions.
	selector string
	// define returns the definition of a table, or nil if the table does not exist.
	define func(db database, table string) []string
}

// database is a connection to an SQL database.
type database struct {
	t *testing.T
	*sql.DB
	*dialect
}

func openDatabase(t *testing.T, driver, dsn string, d *dialect) database {
	db, err := sql.Open(driver, dsn)
	must(t, err)
	return database{t, db, d}
}

func (db database) close() { must(db.t, db.Close()) }

func (db database) exec(statement string) {
	if _, err := db.ExecContext(db.t.Context(), statement); err != nil {
		db.t.Fatalf("%s: %v", statement, err)
	}
}

func (db database) query(query string) (columns []string, all [][]any) {
	rows, err := db.QueryContext(db.t.Context(), query)
	if err != nil {
		db.t.Fatalf("%s: %v", query, err)
	}
	defer rows.Close()
	columns, err = rows.Columns()
	must(db.t, err)
	for rows.Next() {
		values := make([]any, len(columns))
		targets := make([]any, len(columns))
		for i := range values {
			targets[i] = &values[i]
		}
		must(db.t, rows.Scan(targets...))
		all = append(all, values)
	}
	must(db.t, rows.Err())
	return columns, all
}

// texts returns the last value of each row.
func (db database) texts(query string) (texts []string) {
	_, rows := db.query(query)
	for _, row := range rows {
		texts = append(texts, fmt.Sprintf("%s", row[len(row)-1]))
	}
	return texts
}

func (d *dialect) identifier(name string) string {
	return d.quoteMark + strings.ReplaceAll(name, d.quoteMark, d.quoteMark+d.quoteMark) + d.quoteMark
}

func (db database) createExisting(p *plan) {
	if p.existing == nil {
		return
	}
	var parts []string
	for _, c := range p.existing {
		part := db.identifier(c.name) + " " + db.types.of(c)
		if c.notNull {
			part += " NOT NULL"
		}
		if c.hasDefault {
			part += " DEFAULT 7"
		}
		parts = append(parts, part)
	}
	if p.Table.Upsert {
		parts = append(parts, "PRIMARY KEY ("+p.Table.KeyColumn+")")
	}
	db.exec(fmt.Sprintf("CREATE TABLE %s (%s)", p.Name, strings.Join(parts, ", ")))
}

func (db database) read(p *plan) content {
	c := content{definition: db.define(db, p.Name)}
	if c.definition == nil {
		return c
	}
	names, _ := db.query("SELECT * FROM " + p.Name + " LIMIT 0")
	var selected []string
	for _, name := range names {
		selected = append(selected, fmt.Sprintf(db.selector, db.identifier(name)))
	}
	_, rows := db.query("SELECT " + strings.Join(selected, ", ") + " FROM " + p.Name)
	for _, values := range rows {
		var row strings.Builder
		for i, v := range values {
			if names[i] != "forebay_id" { // the server counts these, including rows that are rolled back
				fmt.Fprintf(&row, " %s=%s", names[i], spellSQL(v))
			}
		}
		c.rows = append(c.rows, "row"+row.String())
	}
	return c
}

// spellSQL shows the type too, because in SQLite each value has its own.
func spellSQL(v any) string {
	switch v := v.(type) {
	case nil:
		return "NULL"
	case []byte:
		return fmt.Sprintf("b%q", v)
	case string:
		return fmt.Sprintf("%q", v)
	default:
		return fmt.Sprintf("%T(%v)", v, v)
	}
}

func sqlSettings(p *plan) settings {
	s := p.tableSettings(p.Name)
	hasSchemas := p.Mapping.Unwrap != "" || p.Mapping.DecodesFields()
	if hasSchemas {
		s.setText("precisionLoss", p.precisionLoss)
	}
	return s
}

// numbered prefixes each line with its position, so that the order of the lines is compared.
func numbered(label, text string) (lines []string) {
	for line := range strings.Lines(text) {
		lines = append(lines, fmt.Sprintf("%s %d %s", label, len(lines), strings.TrimSpace(line)))
	}
	return lines
}

// sqliteFiles is a directory with a database for each story, so that no sink waits for another's lock.
type sqliteFiles struct {
	t   *testing.T
	dir string
}

func startSQLite(*testing.T) destinationFactory {
	return func(t *testing.T) destination { return sqliteFiles{t, t.TempDir()} }
}

func (f sqliteFiles) location() string { return f.dir }

func (f sqliteFiles) path(p *plan) string { return filepath.Join(f.dir, p.Name+".db") }

func (f sqliteFiles) open(p *plan) database {
	return openDatabase(f.t, "sqlite", f.path(p), &dialect{
		quoteMark: `"`, selector: "+%s", // the driver parses times only if it selects a plain column
		types: typeTable{
			"int": {"INTEGER", "SMALLINT", "NUMERIC"}, "float": {"REAL", "INTEGER", ""}, "decimal": {"TEXT", "DECIMAL(6,2)", "INTEGER", "REAL"},
			"string": {"TEXT", "VARCHAR(5)", "INTEGER"}, "key": {"TEXT"}, "rest": {"TEXT"}, "json": {"JSON", "TEXT"},
			"bytes": {"BLOB"}, "bool": {"BOOLEAN", "INTEGER"}, "date": {"DATE"}, "time": {"TIME"}, "timestamp": {"DATETIME", "DATE"},
		},
		define: func(db database, table string) (lines []string) {
			for _, statement := range db.texts("SELECT sql FROM sqlite_schema WHERE sql NOT NULL AND tbl_name = '" + table + "'") {
				lines = append(lines, numbered("definition", strings.ReplaceAll(statement, `, "`, ",\n\""))...)
			}
			return lines
		},
	})
}

func (f sqliteFiles) prepare(p *plan) settings {
	db := f.open(p)
	defer db.close()
	db.createExisting(p)
	s := sqlSettings(p)
	s.setText("path", f.path(p))
	s.setTable("types", typeTable{"int": {"INTEGER", "ANY"}, "float": {"REAL"}, "string": {"TEXT"}, "rest": {"TEXT"}}.byName(p.typed))
	return settings{"sqlite": s.inline()}
}

func (f sqliteFiles) read(p *plan) content {
	db := f.open(p)
	defer db.close()
	return db.read(p)
}

// serverDatabase is one database of PostgreSQL, MariaDB or MySQL.
type serverDatabase struct {
	database
	// kind is the sink's kind, and dsn is its connection string.
	kind, name, dsn string
}

// serverDatabases returns a factory that creates databases. A DSN is dsnPrefix and a database's name.
func serverDatabases(kind, driver, dsnPrefix, adminDatabase string, d *dialect) destinationFactory {
	return func(t *testing.T) destination {
		name := newDatabaseName()
		admin := openDatabase(t, driver, dsnPrefix+adminDatabase, d)
		defer admin.close()
		admin.exec("CREATE DATABASE " + name)
		db := openDatabase(t, driver, dsnPrefix+name, d)
		t.Cleanup(db.close)
		return serverDatabase{database: db, kind: kind, name: name, dsn: dsnPrefix + name}
	}
}

func newDatabaseName() string { return "d" + strings.ToLower(rand.Text()) }

func (s serverDatabase) location() string { return s.name }

func (s serverDatabase) prepare(p *plan) settings {
	s.createExisting(p)
	own := sqlSettings(p)
	own.setText("dsn", s.dsn)
	own.setTable("types", s.types.byName(p.typed))
	// A sink cancels an ALTER after a few seconds, so the server must not be busy with many at once.
	own["maxConnections"] = "4"
	return settings{s.kind: own.inline()}
}

const postgresDefinition = `
SELECT concat_ws(' ', 'column', rank() OVER (ORDER BY attnum), attname, format_type(atttypid, atttypmod),
    CASE WHEN attnotnull THEN 'NOT NULL' END, 'DEFAULT ' || pg_get_expr(adbin, adrelid),
    'COMMENT ' || col_description(attrelid, attnum))
  FROM pg_attribute LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
  WHERE attrelid = to_regclass('%[1]s') AND attnum > 0 AND NOT attisdropped
UNION ALL SELECT 'index ' || pg_get_indexdef(indexrelid) FROM pg_index WHERE indrelid = to_regclass('%[1]s')
UNION ALL SELECT 'constraint ' || pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = to_regclass('%[1]s')
UNION ALL SELECT 'comment ' || description FROM pg_description WHERE objoid = to_regclass('%[1]s') AND objsubid = 0`

func startPostgres(t *testing.T) destinationFactory {
	// Autovacuum could hold a lock that makes a sink postpone an ALTER.
	server := testserver.Postgres(t, testserver.Options{Args: []string{"-c", "fsync=off", "-c", "autovacuum=off"}})
	return serverDatabases("postgres", "pgx", "postgres://postgres@"+server.Addr+"/", "postgres", &dialect{
		quoteMark: `"`, selector: "%s::text",
		types: typeTable{
			"int": {"bigint", "smallint", "integer", "numeric(4,0)"}, "float": {"double precision", "real", "numeric(6,2)", "integer"},
			"decimal": {"numeric", "numeric(6,2)", "numeric(10,1)", "integer"}, "string": {"text", "varchar(5)", "integer"}, "key": {"text"},
			"rest": {"jsonb"}, "json": {"jsonb", "json", "text"}, "bytes": {"bytea"}, "bool": {"boolean", "smallint"}, "uuid": {"uuid"},
			"date": {"date"}, "time": {"time", "time(0)"}, "timestamp": {"timestamptz", "timestamp(0)", "timestamptz(3)", "date"},
			"int[]": {"bigint[]", "smallint[]"}, "float[]": {"real[]"}, "decimal[]": {"numeric(6,2)[]"}, "string[]": {"text[]"},
		},
		define: func(db database, table string) []string { return db.texts(fmt.Sprintf(postgresDefinition, table)) },
	})
}

var autoIncrement = regexp.MustCompile(` AUTO_INCREMENT=\d+`)

func startMySQL(start func(testing.TB, testserver.Options) *testserver.Server, args ...string) func(*testing.T) destinationFactory {
	return func(t *testing.T) destinationFactory {
		server := start(t, testserver.Options{Args: append([]string{"--innodb-flush-log-at-trx-commit=0"}, args...)})
		return serverDatabases("mysql", "mysql", "root@tcp("+server.Addr+")/", "", &dialect{
			quoteMark: "`", selector: "%s",
			types: typeTable{
				"int": {"BIGINT", "TINYINT", "INT", "INT UNSIGNED"}, "float": {"DOUBLE", "FLOAT", "DECIMAL(6,2)", "INT"},
				"decimal": {"DECIMAL(40,10)", "DECIMAL(6,2)", "DECIMAL(10,1)", "INT"}, "string": {"LONGTEXT", "VARCHAR(5)", "INT"},
				"key": {"VARCHAR(40)"}, "rest": {"LONGTEXT"}, "json": {"JSON", "TEXT"}, "bytes": {"BLOB", "VARBINARY(4)"},
				"bool": {"BOOLEAN"}, "uuid": {"CHAR(36)", "BINARY(16)"}, "date": {"DATE"}, "time": {"TIME(6)", "TIME"},
				"timestamp": {"DATETIME(6)", "DATETIME", "DATETIME(3)", "DATE"},
			},
			define: func(db database, table string) []string {
				if db.texts("SHOW TABLES LIKE '"+table+"'") == nil {
					return nil
				}
				return numbered("definition", autoIncrement.ReplaceAllString(db.texts("SHOW CREATE TABLE " + table)[0], ""))
			},
		})
	}
}

package mysql

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"unicode/utf8"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

// dialect is the [sqlsink.Dialect] of MySQL and MariaDB.
type dialect struct {
	settings *Settings
	env      sinks.Env
	// hasChanges is true if the records are change events.
	hasChanges bool
	// warned is true once the sink has said that the server does not sync.
	warned atomic.Bool
	// zoneChecked is true once it has looked at the server's time zone.
	zoneChecked atomic.Bool
}

func (*dialect) Traits() sqlsink.Traits {
	return sqlsink.Traits{
		Where: "MySQL", Elsewhere: "table or database", Server: true, Applied: "had", FloatJSON: true,
		AllClasses: true, PartialUpdates: true, SoftDeletes: true, ChunkRows: 8 << 10, ChunkBytes: 2 * statementBytes,

		SystemColumns: []string{"db_row_id", "db_trx_id", "db_roll_ptr", "fts_doc_id"},
		MaxColumns:    190, // a row of InnoDB has 8,126 bytes, and a LONGTEXT may take 41

		CreatePositions:  ownTable("forebay_positions", laneColumns+"next BIGINT NOT NULL, positions LONGTEXT NOT NULL, PRIMARY KEY (target, log_id, lane)").SQL,
		ReplacePositions: "ON DUPLICATE KEY UPDATE next = VALUES(next), positions = VALUES(positions)",
	}
}

func quote(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

func (*dialect) Quote(name string) string    { return quote(name) }
func (*dialect) Qualify(table string) string { return quote(table) }

func (*dialect) CheckName(name string) error {
	outside := func(r rune) bool { return r == 0 || r > 0xffff }
	if utf8.RuneCountInString(name) > 64 || strings.TrimRight(name, " \t\n\v\f\r") != name || strings.ContainsFunc(name, outside) {
		return errors.New("MySQL names are limited to 64 characters from U+0001 to U+FFFF, and must not end with a space")
	}
	return nil
}

func (*dialect) CheckUpdate(e string) error {
	if slices.Contains(tokens(e), "#") {
		return errors.New("SQL comments are not allowed")
	}
	return sqlsink.CheckServerExpression(e, "'\"`", "?@")
}

func (d *dialect) Type(c *sqlsink.Column, declared string) (sqlsink.Type, error) {
	if declared != "" {
		if err := d.CheckUpdate(declared); err != nil {
			return sqlsink.Type{}, fmt.Errorf("expected a type such as BIGINT, DECIMAL(12,2) or JSON: %w", err)
		}
		return typeOf(strings.TrimSpace(declared)), nil
	}
	return typeOf(sqlTypeFor(c)), nil
}

// sqlTypeFor returns the type of a column whose type the sink's settings do not declare.
func sqlTypeFor(c *sqlsink.Column) string {
	fallback := "LONGTEXT"
	if c.Update != "" {
		fallback = "DECIMAL(65,18)"
	}
	switch colkind.Of(c.Kind) {
	case colkind.Unknown, colkind.Any:
		return fallback
	case colkind.Bool:
		return "BOOLEAN"
	case colkind.Int32:
		return "INT"
	case colkind.Int:
		return "BIGINT"
	case colkind.Uint:
		return "BIGINT UNSIGNED"
	case colkind.Float:
		return "DOUBLE"
	case colkind.Decimal:
		if c.Rules.Strict {
			return fmt.Sprintf("DECIMAL(%d,%d)", maxDigits, maxPlaces)
		}
	case colkind.SizedDecimal:
		digits, places, ok := colkind.DigitsOf(c.Kind)
		if ok && digits <= maxDigits && places <= maxPlaces {
			return fmt.Sprintf("DECIMAL(%d,%d)", digits, places)
		}
	case colkind.String:
		return "LONGTEXT"
	case colkind.UUID:
		return "CHAR(36)"
	case colkind.Bytes:
		return "LONGBLOB"
	case colkind.JSON, colkind.Array:
		return "JSON"
	case colkind.Date:
		return "DATE"
	case colkind.Clock:
		return "TIME(6)"
	case colkind.Interval:
		return "VARCHAR(80)" // A TIME cannot store more than 34 days.
	case colkind.Local, colkind.Micros:
		return "DATETIME(6)"
	case colkind.Millis, colkind.RecordTime:
		return "DATETIME(3)"
	}
	return fallback
}

// typeOf classifies a type by the first word of its name.
func typeOf(sql string) sqlsink.Type {
	name, first := sqlsink.SplitType(sql)
	t := sqlsink.Type{SQL: sql, Class: sqlsink.Other}
	switch t.Base, _, _ = strings.Cut(name, " "); t.Base {
	case "tinyint", "smallint", "mediumint", "int", "integer", "bigint", "bool", "boolean", "bit", "year":
		t.Class, t.Unsigned = sqlsink.Int, t.Base == "bit" || strings.Contains(name, " unsigned")
		t.Bits = map[string]int{"bool": 8, "boolean": 8, "tinyint": 8, "smallint": 16, "mediumint": 24, "int": 32, "integer": 32}[t.Base]
	case "float", "double", "real":
		t.Class = sqlsink.Float
		if t.Base == "float" && first <= 24 {
			t.Bits = 32
		}
	case "decimal", "numeric":
		t.Class = sqlsink.Decimal
		t.Digits, t.Places = typed.Arguments(sql, 10)
	case "char", "varchar":
		t.Class, t.Limit = sqlsink.Text, first
	case "tinytext", "text", "mediumtext", "longtext":
		t.Class = sqlsink.Text
	case "binary", "varbinary", "tinyblob", "blob", "mediumblob", "longblob":
		t.Class, t.Bits = sqlsink.Bytes, 8*first
	case "json":
		t.Class = sqlsink.JSON
	case "timestamp":
		t.Class, t.Places = sqlsink.Time, first
	case "datetime":
		t.Class, t.Places = typed.Local, first
	case "date":
		t.Class = typed.Date
	case "time":
		t.Places = first
	}
	return t
}

var token = regexp.MustCompile("(?s)'[^']*'|\"[^\"]*\"|(?:`[^`]*`)+|[\\pL\\pN_$]+|\\s*\\.\\s*|.")

// tokens splits an expression into quoted parts, names and other characters.
func tokens(expression string) []string { return token.FindAllString(expression, -1) }

// translate turns each excluded.name into VALUES(name). It also returns the other names, in lower
// case. Among them are the columns of the stored row that the expression reads.
func translate(expression string) (sql string, names []string) {
	for all := tokens(expression); len(all) > 0; all = all[1:] {
		name := strings.ToLower(all[0])
		if len(name) > 2 && name[0] == '`' {
			name = strings.ReplaceAll(name[1:len(name)-1], "``", "`")
		}
		if name == "excluded" && len(all) > 2 && strings.TrimSpace(all[1]) == "." {
			sql, all = sql+"VALUES("+all[2]+")", all[2:]
			continue
		}
		sql, names = sql+all[0], append(names, name)
	}
	return sql, names
}

// updateOrder returns the accumulated columns in lower case. Each comes after all that read it,
// because in MySQL an assignment sees the results of those before it.
func updateOrder(update map[string]string) (order []string, err error) {
	reads, left := map[string][]string{}, []string(nil)
	for name, expression := range update {
		name = strings.ToLower(name)
		_, reads[name] = translate(expression)
		left = append(left, name)
	}
	slices.Sort(left)
	for len(left) > 0 {
		i := slices.IndexFunc(left, func(name string) bool {
			return !slices.ContainsFunc(left, func(other string) bool { return other != name && slices.Contains(reads[other], name) })
		})
		if i < 0 {
			return nil, sqlsink.Bad("update", "the expressions for %s depend on each other's columns in a cycle, "+
				"which MySQL cannot evaluate because it assigns columns one at a time: remove the circular dependency", strings.Join(left, ", "))
		}
		order = append(order, left[i])
		left = slices.Delete(left, i, i+1)
	}
	return order, nil
}

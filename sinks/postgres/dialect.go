package postgres

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

// dialect is the [sqlsink.Dialect] of PostgreSQL.
type dialect struct {
	settings *Settings
	env      sinks.Env
	// qualified is true if the key table has named the schema.
	qualified bool
	// choice is nil unless the table's pattern chooses the schema.
	choice *schemaChoice
	// stageLifetime and maxSilence have the values of the constants, except in tests.
	stageLifetime, maxSilence time.Duration
}

// The bounds of one COPY. Its round trip is small beside the work for this much data.
const (
	chunkRows  = 16 << 10
	chunkBytes = 4 << 20
)

func (d *dialect) Traits() sqlsink.Traits {
	return sqlsink.Traits{
		Where: "PostgreSQL", Elsewhere: "table or database", Server: true, Aborts: true, Applied: "had",
		AllClasses: true, PartialUpdates: true, SoftDeletes: true, ChunkRows: chunkRows, ChunkBytes: chunkBytes,
		SystemColumns: []string{"tableoid", "xmin", "cmin", "xmax", "cmax", "ctid"},
		CreatePositions: "CREATE TABLE IF NOT EXISTS " + d.Qualify("forebay_positions") + ` (target text, log_id text, lane bigint,
			next bigint NOT NULL, positions text NOT NULL, PRIMARY KEY (target, log_id, lane))`,
		ReplacePositions: "ON CONFLICT (target, log_id, lane) DO UPDATE SET next = excluded.next, positions = excluded.positions",
	}
}

func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// literal quotes a text, whatever standard_conforming_strings says.
func literal(text string) string {
	return "E'" + strings.ReplaceAll(strings.ReplaceAll(text, `\`, `\\`), "'", "''") + "'"
}

func (*dialect) Quote(name string) string    { return quote(name) }
func (*dialect) CheckName(name string) error { return checkName(name) }

func (d *dialect) Qualify(name string) string {
	schema, table := d.placeOf(name)
	return quote(schema) + "." + quote(table)
}

// maxName is the length at which PostgreSQL cuts a name. Two longer names could become one.
const maxName = 63

func checkName(name string) error {
	if len(name) > maxName {
		return fmt.Errorf("PostgreSQL names are limited to %d bytes", maxName)
	}
	if strings.ContainsRune(name, 0) {
		return errors.New("a name must not contain a zero byte")
	}
	return nil
}

func (*dialect) CheckUpdate(e string) error { return sqlsink.CheckServerExpression(e, `'"`, "$") }

func (d *dialect) Type(c *sqlsink.Column, declared string) (sqlsink.Type, error) {
	if declared != "" {
		if err := d.CheckUpdate(declared); err != nil {
			return sqlsink.Type{}, fmt.Errorf("expected a type such as bigint, numeric(12,2) or jsonb: %w", err)
		}
		return typeOf(strings.TrimSpace(declared)), nil
	}
	return typeOf(sqlTypeFor(c)), nil
}

// maxDigits is the greatest precision that a numeric can declare.
const maxDigits = 1000

// sqlTypeFor returns the type of a column whose type the sink's settings do not declare.
func sqlTypeFor(c *sqlsink.Column) string {
	fallback := "text"
	if c.Update != "" {
		fallback = "numeric"
	}
	switch colkind.Of(c.Kind) {
	case colkind.Unknown, colkind.Any:
		return fallback
	case colkind.Bool:
		return "boolean"
	case colkind.Int32:
		return "integer"
	case colkind.Int:
		return "bigint"
	case colkind.Uint:
		return "numeric(20,0)"
	case colkind.Float:
		return "double precision"
	case colkind.Decimal:
		return "numeric"
	case colkind.SizedDecimal:
		if digits, places, ok := colkind.DigitsOf(c.Kind); ok && digits <= maxDigits {
			return fmt.Sprintf("numeric(%d,%d)", digits, places)
		}
	case colkind.String:
		return "text"
	case colkind.UUID:
		return "uuid"
	case colkind.Bytes:
		return "bytea"
	case colkind.JSON:
		return "jsonb"
	case colkind.Date:
		return "date"
	case colkind.Clock:
		return "time"
	case colkind.Interval:
		return "interval"
	case colkind.Local:
		return "timestamp"
	case colkind.Millis, colkind.Micros, colkind.RecordTime:
		return "timestamptz"
	case colkind.Array:
		element, _ := colkind.ElementOf(c.Kind)
		return sqlTypeFor(&sqlsink.Column{Kind: element}) + "[]"
	}
	return fallback
}

// typeOf classifies a type by its name. The sink has a binary encoding for every class but Other.
func typeOf(sql string) sqlsink.Type {
	name, first := sqlsink.SplitType(sql)
	t := sqlsink.Type{SQL: sql, Base: name, Class: sqlsink.Other}
	if i := strings.LastIndexByte(sql, '['); i > 0 && strings.HasSuffix(sql, "]") {
		element := typeOf(sql[:i])
		t.Element = cmp.Or(element.Element, &element)
		return t
	}
	number := func(base string, class sqlsink.Class, bits int) {
		t.Base, t.Class, t.Bits, t.NonFinite = base, class, bits, class != sqlsink.Int
	}
	switch name {
	case "smallint", "int2":
		number("int2", sqlsink.Int, 16)
	case "integer", "int", "int4":
		number("int4", sqlsink.Int, 32)
	case "bigint", "int8":
		number("int8", sqlsink.Int, 0)
	case "real", "float4":
		number("float4", sqlsink.Float, 32)
	case "double precision", "float8", "float":
		number("float8", sqlsink.Float, 0)
	case "numeric", "decimal":
		number("numeric", sqlsink.Decimal, 0)
		t.Digits, t.Places = typed.Arguments(sql, 0)
	case "boolean", "bool":
		t.Base, t.Class = "bool", sqlsink.Bool
	case "text", "character varying", "varchar", "character", "char", "bpchar":
		t.Base, t.Class, t.Limit = "text", sqlsink.Text, first
	case "bytea":
		t.Class = sqlsink.Bytes
	case "json", "jsonb":
		t.Class = sqlsink.JSON
	case "timestamp with time zone", "timestamptz":
		t.Base, t.Class, t.NonFinite = "timestamp", sqlsink.Time, true
	case "timestamp without time zone", "timestamp":
		t.Base, t.Class, t.NonFinite = "timestamp", typed.Local, true
	case "date":
		t.Class, t.NonFinite = typed.Date, true
	case "bit", "bit varying", "varbit":
		t.Bits = first
	case "time without time zone":
		t.Base = "time"
	default:
		if strings.HasPrefix(name, "interval ") {
			t.Base = "interval"
		}
	}
	if t.Base == "timestamp" || t.Base == "time" || t.Base == "interval" {
		t.Places, _ = typed.Arguments(sql, 6)
	}
	return t
}

package postgres

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strings"

	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

// dialect is the [sqlsink.Dialect] of PostgreSQL.
type dialect struct {
	settings *Settings
	env      sinks.Env
}

// The bounds of one COPY. Its round trip is small beside the work for this much data.
const (
	chunkRows  = 16 << 10
	chunkBytes = 4 << 20
)

func (d *dialect) Traits() sqlsink.Traits {
	return sqlsink.Traits{
		Where: "PostgreSQL", Elsewhere: "table or database", Server: true, Aborts: true, Applied: "had",
		ChunkRows: chunkRows, ChunkBytes: chunkBytes,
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

func (*dialect) Quote(name string) string      { return quote(name) }
func (d *dialect) Qualify(table string) string { return quote(d.settings.Schema) + "." + quote(table) }
func (*dialect) CheckName(name string) error   { return checkName(name) }

// maxName is the length at which PostgreSQL cuts a name. Two longer names could become one.
const maxName = 63

func checkName(name string) error {
	if len(name) > maxName {
		return fmt.Errorf("PostgreSQL takes names of at most %d bytes", maxName)
	}
	if strings.ContainsRune(name, 0) {
		return errors.New("a name holds no zero byte")
	}
	return nil
}

func (*dialect) CheckUpdate(e string) error { return sqlsink.CheckServerExpression(e, `'"`, "$") }

func (d *dialect) Type(c *sqlsink.Column, declared string) (sqlsink.Type, error) {
	if declared != "" {
		if err := d.CheckUpdate(declared); err != nil {
			return sqlsink.Type{}, fmt.Errorf("want a type such as bigint, numeric(12,2) or jsonb: %w", err)
		}
		return typeOf(strings.TrimSpace(declared)), nil
	}
	sql, known := map[string]string{
		"int": "bigint", "int32": "integer", "float": "double precision", "bool": "boolean",
		"string": "text", "bytes": "bytea", "time": "timestamptz", "json": "jsonb",
		sinks.KindMillis: "timestamptz", sinks.KindMicros: "timestamptz", sinks.KindDate: "date",
		sinks.KindUUID: "uuid", sinks.KindDecimal: "numeric",
	}[c.Kind]
	switch digits, places, decimal := sinks.ParseDecimalKind(c.Kind); {
	case decimal && digits <= 1000:
		return typeOf(fmt.Sprintf("numeric(%d,%d)", digits, places)), nil
	case known:
		return typeOf(sql), nil
	case c.Update != "":
		return typeOf("numeric"), nil
	}
	return typeOf("text"), nil
}

// typeOf classifies a type by its name. The sink has a binary encoding for every class but Other.
func typeOf(sql string) sqlsink.Type {
	name, first := sqlsink.SplitType(sql)
	is := func(base string, class sqlsink.Class) sqlsink.Type {
		return sqlsink.Type{SQL: sql, Base: base, Class: class}
	}
	switch name {
	case "smallint", "int2":
		return is("int2", sqlsink.Int)
	case "integer", "int", "int4":
		return is("int4", sqlsink.Int)
	case "bigint", "int8":
		return is("int8", sqlsink.Int)
	case "real", "float4":
		return is("float4", sqlsink.Float)
	case "double precision", "float8", "float":
		return is("float8", sqlsink.Float)
	case "numeric", "decimal":
		return is("numeric", sqlsink.Decimal)
	case "boolean", "bool":
		return is("bool", sqlsink.Bool)
	case "text", "character varying", "varchar", "character", "char", "bpchar":
		return sqlsink.Type{SQL: sql, Base: "text", Class: sqlsink.Text, Limit: first}
	case "bytea":
		return is(name, sqlsink.Bytes)
	case "json", "jsonb":
		return is(name, sqlsink.JSON)
	case "timestamp with time zone", "timestamptz", "timestamp without time zone", "timestamp":
		return is("timestamp", sqlsink.Time)
	case "date":
		return is(name, sqlsink.Time)
	}
	return is(name, sqlsink.Other)
}

// Fit also refuses what the binary encoding of the column cannot hold.
func (*dialect) Fit(c *sqlsink.Column, v *sqlsink.Value) error {
	if err := sqlsink.Convert(c, v); err != nil {
		return err
	}
	switch {
	case v.Class == sqlsink.Text && bytes.IndexByte(v.Bytes, 0) >= 0:
		return c.Refuse(errors.New("the text has a zero byte, which PostgreSQL does not store: use bytea"))
	case c.Base == "int2" && v.Int != int64(int16(v.Int)),
		c.Base == "int4" && v.Int != int64(int32(v.Int)),
		c.Base == "float4" && math.Abs(v.Float) > math.MaxFloat32:
		return c.Refuse(errors.New("the number is out of its range"))
	}
	return nil
}

package mysql

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

// The widest DECIMAL. It stands in for an exact number of any size.
const maxDigits, maxPlaces = 65, 30

// findJSON gives MariaDB's JSON columns their class. There they are LONGTEXT with a check.
func (c *conn) findJSON(ctx context.Context, stored *sqlsink.Stored) error {
	const denied = 1142 // for a user who has rights only on columns
	if !slices.ContainsFunc(stored.Columns, func(c sqlsink.StoredColumn) bool { return c.Base == "longtext" }) {
		return nil
	}
	rows, err := c.Query(ctx, "SHOW CREATE TABLE "+quote(stored.Name))
	if numberOf(err) == denied {
		return nil
	} else if err != nil || len(rows) == 0 {
		return err
	}
	for i := range stored.Columns {
		if is := &stored.Columns[i]; is.Base == "longtext" && strings.Contains(rows[0][1], "CHECK (json_valid("+quote(is.Name)+"))") {
			is.Class = typed.JSON
		}
	}
	return nil
}

// Fit implements [sqlsink.Converter].
func (d *dialect) Fit(c *sqlsink.Column, v *sqlsink.Value) error {
	if v.IsNumber() && c.ReadsClockDigits() {
		return sqlsink.Convert(c, v)
	}
	if err := fit(c, v); err != nil {
		return c.Refuse(err)
	}
	if d.hasChanges {
		restoreZero(&c.Type, v)
	}
	return nil
}

func fit(c *sqlsink.Column, v *typed.Value) error {
	t, r, text := &c.Type, &c.Rules, v.Class == typed.Text || v.Class == typed.Bytes
	if v.Class == typed.JSON || v.Connect {
		if done, err := restore(t, v); done || err != nil {
			return err
		}
	}
	switch {
	case t.Class == typed.Int && c.Kind == colkind.Bool.Name(): // its TINYINT takes more
		if err := typed.Convert(&typed.Type{Class: typed.Bool}, r, v); err != nil {
			return err
		}
	case text && t.Base == "bit" && !v.Connect && strings.HasPrefix(string(v.Bytes), "b"):
		// Debezium's Bits.
		if n, err := strconv.ParseUint(string(v.Bytes[1:]), 2, 64); err == nil {
			*v = typed.Value{Class: typed.Int, Int: int64(n)}
			return nil
		}
	case text && t.Class == typed.Int && t.Bits == 8, text && t.Base == "bit":
		if b, err := strconv.ParseBool(string(v.Bytes)); err == nil {
			*v = typed.OfBool(b)
		}
	case text && t.Class == typed.Bytes && t.Bits == 128:
		if id, ok := typed.ParseUUID(v.Bytes); ok {
			*v = typed.Value{Class: typed.Bytes, Bytes: id[:]}
		}
	case t.Base == "bit" && v.Class == typed.Int:
		// BIT(64) takes the bits of a negative number too.
		return nil
	case r.Strict && t.Digits == maxDigits && t.Places == maxPlaces:
		t = &typed.Type{Class: typed.Decimal, Digits: maxDigits, Places: maxPlaces, Exact: true}
	case t.Class == typed.Text && c.Kind == sinks.KindInterval && (!text || typed.IsNumeral(v.Bytes)):
		if err := typed.Convert(&typed.Type{Class: typed.Interval, Places: 6}, r, v); err != nil {
			return err
		}
	case t.Base == "time":
		return fitTime(t, r, v)
	}
	err := typed.Convert(t, r, v)
	if err == nil && r.Strict && (t.Base == "enum" || t.Base == "set") &&
		typed.IsNumeral(v.Bytes) && !strings.Contains(t.SQL, "'"+string(v.Bytes)+"'") {
		// The server would take it for a position.
		return errors.New("the number is not a member of the ENUM or SET")
	}
	return err
}

// fitTime gives the text of a TIME, which holds a time of day or an interval. The server would
// read the number 120000 as noon.
func fitTime(t *typed.Type, r *typed.Rules, v *typed.Value) error {
	span := *v
	err := typed.Convert(&typed.Type{Class: typed.Clock, Places: t.Places}, r, &span)
	if err != nil {
		if span = *v; typed.Convert(&typed.Type{Class: typed.Interval, Places: t.Places}, r, &span) == nil {
			err = nil
		}
	}
	switch {
	case err == nil:
		*v = typed.Value{Class: typed.Clock, Int: span.Int}
	case v.IsNumber() || r.Strict || r.Unit != "": // otherwise the server may know the spelling
		return err
	}
	return typed.Convert(t, r, v)
}

func appendValue(b []byte, v *sqlsink.Value) []byte {
	switch v.Class {
	case sqlsink.Null:
		return append(b, "NULL"...)
	case sqlsink.Int:
		return strconv.AppendInt(b, v.Int, 10)
	case sqlsink.Float:
		return strconv.AppendFloat(b, v.Float, 'e', -1, 64)
	case sqlsink.Decimal:
		if !slices.ContainsFunc(v.Bytes, func(c byte) bool { return c == 'e' || c == 'E' }) {
			return append(b, v.Bytes...) // without quotes, an exponent would make it a float
		}
	case typed.Date:
		return append(v.AppendText(append(b, '\'')), '\'')
	case sqlsink.Time, typed.Local:
		return v.Time().AppendFormat(b, "'2006-01-02 15:04:05.000000'")
	case sqlsink.Bytes:
		b = append(b, "_binary"...)
	}
	return appendString(b, v.Bytes)
}

// appendString quotes bytes. The session's sql_mode and character set make these escapes enough.
func appendString(b, text []byte) []byte {
	b = append(b, '\'')
	from := 0
	for i, c := range text {
		if c == '\'' || c == '\\' {
			b, from = append(append(b, text[from:i]...), '\\'), i
		}
	}
	return append(append(b, text[from:]...), '\'')
}

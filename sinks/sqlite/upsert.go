package sqlite

import (
	"bytes"
	"cmp"
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/sqlsink"
)

// A sparse row lacks values that the table supplies. Its statement takes one more argument, the
// shape, with one of these letters for each column. So one statement serves all such rows.
const (
	given     = '-'
	absent    = 'a'
	unchanged = 'u'
)

// shapeOf returns the shape of a row, or "" if it is not sparse.
func (t *table) shapeOf(row *sqlsink.Row) string {
	var shape []byte
	for i := range row.Values {
		letter := byte(absent)
		switch v, c := &row.Values[i], &t.cols[i]; {
		case v.Class == typed.Unchanged, i == t.version && bykey.IsKeptVersion(v):
			letter = unchanged
		case v.Class == typed.Absent && (c.fallback != "" || c.keepsAbsent), v.IsNil() && c.rowID && t.mode == Upsert:
		default:
			continue
		}
		if shape == nil {
			shape = bytes.Repeat([]byte{given}, len(t.cols))
		}
		shape[i] = letter
	}
	return string(shape)
}

// letterSQL returns the SQL for a column's letter in the shape.
func (t *table) letterSQL(i int) string { return fmt.Sprintf("substr(?%d, %d, 1)", len(t.cols)+1, i+1) }

// sparseSQL returns the SQL for a column's value in a sparse row. A value that stays is read from
// the table, because SQLite checks NOT NULL and CHECK before it finds the conflict.
func (t *table) sparseSQL(i int) string {
	c := &t.cols[i]
	fallback := cmp.Or(c.fallback, "NULL")
	if c.keepsAbsent {
		fallback = fmt.Sprintf("iif(EXISTS (SELECT 1%[1]s), (SELECT %[2]s%[1]s), %[3]s)", t.fromKey(), quote(c.name), fallback)
	}
	sql := fmt.Sprintf("CASE %s WHEN '%c' THEN %s", t.letterSQL(i), absent, fallback)
	if t.mode == Upsert && !c.key {
		sql += fmt.Sprintf(" WHEN '%c' THEN (SELECT %s%s)", unchanged, quote(c.name), t.fromKey())
	}
	return sql + fmt.Sprintf(" ELSE ?%d END", i+1)
}

// fromKey ends a statement about the stored row that has the key of the arguments.
func (t *table) fromKey() string { return " FROM " + quote(t.name) + t.whereKey() }

func (t *table) whereKey() string {
	var keys []string
	for i, c := range t.cols {
		if c.key {
			keys = append(keys, fmt.Sprintf("%s%s = ?%d", quote(c.name), c.collate, i+1))
		}
	}
	return " WHERE " + strings.Join(keys, " AND ")
}

// KeySQL implements [sqlsink.KeyMatcher].
func (*session) KeySQL(t *sqlsink.Table, row *sqlsink.Row) string {
	var terms []string
	for i, c := range t.Prepared.(*table).cols {
		if c.key {
			terms = append(terms, quote(c.name)+c.collate+" = "+literal(&row.Values[i]))
		}
	}
	return strings.Join(terms, " AND ")
}

// QueryByKeys implements [sqlsink.KeyMatcher].
func (ses *session) QueryByKeys(ctx context.Context, query string, _ bool) ([][]string, error) {
	return ses.Query(ctx, query)
}

// literal writes a value that Fit has given.
func literal(v *sqlsink.Value) string {
	switch v.Class {
	case sqlsink.Null, typed.Absent:
		return "NULL"
	case sqlsink.Text:
		return "'" + strings.NewReplacer("'", "''", "\x00", "' || char(0) || '").Replace(string(v.Bytes)) + "'"
	case sqlsink.Bytes:
		return fmt.Sprintf("x'%x'", v.Bytes)
	case sqlsink.Float:
		return strings.Replace(strconv.FormatFloat(v.Float, 'e', -1, 64), "Inf", "9e999", 1)
	}
	return strconv.FormatInt(v.Int, 10)
}

// admit tells whether a row is to be applied. It is not if the stored row is newer, or if a stored
// row is needed and missing. The second case refuses it.
func (t *table) admit(conn driver.Conn, row *sqlsink.Row, args []driver.NamedValue) (bool, error) {
	kept := slices.IndexFunc(row.Values, func(v sqlsink.Value) bool { return v.Class == typed.Unchanged })
	versioned := t.version >= 0 && row.Values[t.version].Class != typed.Unchanged && !bykey.IsKeptVersion(&row.Values[t.version])
	if row.Delete {
		kept, versioned = -1, versioned && !row.Values[t.version].IsNil()
	}
	if kept < 0 && !versioned {
		return true, nil
	}
	stored, err := t.storedVersion(conn, args)
	switch {
	case errors.Is(err, io.EOF) && kept >= 0:
		row.Refused = sqlsink.NothingToKeep(t.cols[kept].name)
		return false, nil
	case errors.Is(err, io.EOF):
		return true, nil
	}
	return !versioned || !older(scanned(args[t.version].Value), stored), err
}

// storedVersion looks the row's key up. The error is io.EOF if no row has it.
func (t *table) storedVersion(conn driver.Conn, args []driver.NamedValue) (_ sqlsink.Value, err error) {
	if t.mode == Insert {
		return sqlsink.Value{}, io.EOF
	}
	if t.lookup == nil {
		version := "NULL"
		if t.version >= 0 {
			// The plus keeps the driver from parsing dates.
			version = "+" + quote(t.cols[t.version].name)
		}
		if t.lookup, err = prepareOn(conn, "SELECT "+version+t.fromKey()); err != nil {
			return sqlsink.Value{}, err
		}
	}
	rows, err := t.lookup.QueryContext(uncancelled(), args)
	if err != nil {
		return sqlsink.Value{}, err
	}
	values := make([]driver.Value, 1)
	err = rows.Next(values)
	return scanned(values[0]), cmp.Or(rows.Close(), err)
}

// older compares two versions. SQLite keeps decimals and times as text, and would put 10.5 before
// 9.5, and 06:13:20.5Z before 06:13:20Z.
func older(a, b sqlsink.Value) bool {
	switch {
	case a.IsNil() || b.IsNil():
		return !b.IsNil()
	case a.Class == sqlsink.Int && b.Class == sqlsink.Int:
		return a.Int < b.Int
	}
	if x, y := asNumber(a), asNumber(b); x != nil && y != nil {
		return x.Cmp(y) < 0
	}
	if x, y := a, b; becomes(&x, sqlsink.Time) && becomes(&y, sqlsink.Time) {
		return x.Int < y.Int
	}
	return bytes.Compare(a.AppendText(nil), b.AppendText(nil)) < 0
}

func becomes(v *sqlsink.Value, class sqlsink.Class) bool {
	return v.Class != sqlsink.Bytes && typed.Convert(&typed.Type{Class: class}, &typed.Rules{}, v) == nil
}

// asNumber returns nil for a value that is no number.
func asNumber(v sqlsink.Value) (n *big.Rat) {
	if becomes(&v, sqlsink.Decimal) {
		n, _ = new(big.Rat).SetString(string(v.Bytes))
	}
	return n
}

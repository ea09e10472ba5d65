package sqlite

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

// A type's Class says what its values mean. Its Base is one of these affinities, and says what
// SQLite does to them. INTEGER stores values as NUMERIC does.
const (
	toNumber = "NUMERIC"
	toReal   = "REAL"
	toText   = "TEXT"
	asGiven  = "BLOB"
)

// storedType classifies a declared type. The affinity follows section 3.1 of SQLite's "Datatypes".
func storedType(declared string, strict bool) sqlsink.Type {
	name, _ := sqlsink.SplitType(declared)
	has := func(part string) bool { return strings.Contains(name, part) }
	t := sqlsink.Type{SQL: cmp.Or(declared, "ANY"), Base: toNumber, Class: typed.Other, NonFinite: true}
	switch {
	case name == "interval":
		t.Class = typed.Interval
	case has("point"): // it has the affinity of an integer by accident
	case has("int"):
		t.Class = typed.Int
	case has("char"), has("clob"), has("text"):
		t.Base, t.Class = toText, typed.Text
	case has("blob"):
		t.Base, t.Class = asGiven, typed.Bytes
	case name == "", strict && name == "any":
		t.Base = asGiven
	case has("real"), has("floa"), has("doub"):
		t.Base, t.Class = toReal, typed.Float
	case has("bool"):
		t.Class = typed.Bool
	case has("decimal"), has("numeric"):
		t.Class = typed.Decimal
		t.Digits, t.Places = typed.Arguments(declared, 0)
	case has("json"):
		t.Class = typed.JSON
	case has("datetime"), has("timestamp"):
		t.Class = typed.Time
	case name == "date":
		t.Class = typed.Date
	case name == "time":
		t.Class = typed.Clock
	}
	if t.Class.IsTemporal() {
		t.Places, _ = typed.Arguments(declared, 6)
	}
	return t
}

// Type implements [sqlsink.Converter].
func (dialect) Type(c *sqlsink.Column, declared string) (sqlsink.Type, error) {
	meant, name := sinks.TypeOf(c.Kind), "TEXT" // also for decimals, which a REAL would round
	switch {
	case c.Kind == colkind.RecordTime.Name():
		meant = sinks.TypeOf(colkind.Int.Name())
		name = "INTEGER"
	case meant.Class == typed.Bool, meant.Class == typed.Int && !meant.Unsigned:
		name = "INTEGER"
	case meant.Class == typed.Float:
		name = "REAL"
	case meant.Class == typed.Bytes:
		name = "BLOB"
	case meant.Class == typed.Null:
		meant.Class, name = typed.Other, "ANY"
	}
	switch stated := strings.ToUpper(strings.TrimSpace(declared)); {
	case declared == "" || stated == name:
		meant.SQL, meant.Base = name, storedType(name, true).Base
		return meant, nil
	case stated == "INTEGER", stated == "REAL", stated == "TEXT", stated == "BLOB", stated == "ANY":
		return storedType(stated, true), nil
	}
	return sqlsink.Type{}, errors.New("expected INTEGER, REAL, TEXT, BLOB or ANY")
}

// Fit gives an Int, a Float, Text or Bytes, which the column's affinity does not falsify.
func (dialect) Fit(c *sqlsink.Column, v *sqlsink.Value) (err error) {
	t, held := &c.Type, c.StoredType()
	if t.Class == typed.Float && held.Class == typed.Int { // Write widens the column
		held = t
	}
	stated := c.Rules != typed.Rules{}
	if stated && !strings.EqualFold(held.SQL, t.SQL) && held.Class != typed.Other && (held.Class != typed.Text || t.Class == typed.Other) {
		t = held
	}
	// Version 0.3 left the other values to the table's own checks.
	if t.Class != typed.Other && (stated || t.Class.IsTemporal() || t.Class == typed.Decimal || t.Class == typed.Bool || t.Unsigned) {
		if t.Class == typed.Int && (string(v.Bytes) == "true" || string(v.Bytes) == "false") {
			*v = typed.OfBool(v.Bytes[0] == 't')
		}
		err = typed.Convert(t, &c.Rules, v)
	}
	if err == nil {
		roundToDeclared(held, v)
		err = store(t, held.Base, c.Rules.Strict, v)
	}
	switch {
	case err != nil:
		return (&sqlsink.Column{Name: c.Name, Type: *held}).Refuse(err)
	case v.Class == typed.Text && t.Class == typed.Bytes:
		v.Class = typed.Bytes
	case v.Class == typed.Text && !v.Checked, v.Class == typed.Bytes && t.Base == toText:
		v.Class = typed.Text
		if !utf8.Valid(v.Bytes) {
			return fmt.Errorf("column %q stores text, but the value is not valid UTF-8: declare the column as BLOB in types", c.Name)
		}
	}
	return nil
}

// printedDigits is how many digits of any number survive a float.
const printedDigits = 15

// roundToDeclared makes a float of a number, if that holds all digits which a column such as
// DECIMAL(12,2) declares.
func roundToDeclared(held *typed.Type, v *typed.Value) {
	if held.Base != toNumber || held.Digits == 0 || (v.Class != typed.Decimal && v.Class != typed.Text) || !typed.IsNumeral(v.Bytes) {
		return
	}
	if f, _ := typed.SameFloat(v.Bytes); math.Abs(f) < math.Pow10(printedDigits-held.Places) {
		*v = typed.Value{Class: typed.Float, Float: f}
	}
}

// store gives a value one of SQLite's four classes.
func store(t *typed.Type, affinity string, strict bool, v *typed.Value) error {
	switch v.Class {
	case typed.Bytes:
	case typed.Bool:
		v.Class = typed.Int
	case typed.Int:
		if affinity == toReal {
			return typed.Convert(&typed.Type{Class: typed.Float}, &typed.Rules{Strict: strict}, new(*v))
		}
	case typed.Float:
		if affinity == toText && (math.IsNaN(v.Float) || math.IsInf(v.Float, 0)) {
			*v = typed.Value{Class: typed.Text, Bytes: v.AppendText(nil)}
		} else if math.IsNaN(v.Float) {
			return errors.New("SQLite cannot store NaN as a number: use a TEXT column")
		}
	case typed.Decimal:
		if t.Class != typed.Decimal || (affinity != toText && affinity != asGiven) {
			return storeNumber(affinity, strict, v)
		}
		v.Class = typed.Text
	case typed.Text, typed.JSON:
		v.Class = typed.Text
		if affinity == toText || affinity == asGiven || t.Class == typed.Bytes || !looksNumeric(v.Bytes) {
			return nil
		}
		number := typed.Value{Class: typed.Decimal, Bytes: bytes.TrimSpace(v.Bytes)}
		err := storeNumber(affinity, strict, &number)
		if err == nil && strict && t.Class == typed.Other && !bytes.Equal(number.AppendText(nil), v.Bytes) {
			return errors.New("SQLite would convert the text to a number: use a TEXT column")
		}
		return err
	default:
		*v = typed.Value{Class: typed.Text, Checked: true, Bytes: timeText(t, v)}
	}
	return nil
}

func looksNumeric(text []byte) bool { return typed.IsNumeral(bytes.Trim(text, " \t\n\v\f\r")) }

// storeNumber turns a Decimal into what keeps its digits under an affinity.
func storeNumber(affinity string, strict bool, v *typed.Value) error {
	if affinity == toReal {
		return typed.Convert(&typed.Type{Class: typed.Float}, &typed.Rules{Strict: strict}, v)
	}
	const exactWhole = 1 << 53
	f, same := typed.SameFloat(v.Bytes)
	if !same && !strict && affinity != toText {
		_, same = typed.PrintedFloat(v.Bytes)
	}
	// SQLite may print no more digits of a float. Version 0.3 has let it spell exponents.
	if affinity == toText && same && (strict || !bytes.ContainsAny(v.Bytes, "eE")) {
		var room [32]byte
		printed, _ := typed.SameFloat(strconv.AppendFloat(room[:0], f, 'e', printedDigits-1, 64))
		same = printed == f && (f == 0 || bytes.ContainsAny(v.Bytes, ".eE"))
	}
	if affinity == toNumber && math.Abs(f) >= exactWhole {
		if hi, lo, ok := typed.Unscaled(v.Bytes, 0); ok && hi == int64(lo)>>63 {
			*v = typed.Value{Class: typed.Int, Int: int64(lo)}
			return nil
		}
	}
	switch {
	case same:
		*v = typed.Value{Class: typed.Float, Float: f}
	case affinity == toNumber:
		return errors.New("SQLite would lose digits of the number: use a TEXT column, or round the number with float(…)")
	default:
		v.Class = typed.Text
	}
	return nil
}

// timeText gives a moment a fixed width, so that the order of the texts is that of the moments.
func timeText(t *typed.Type, v *typed.Value) []byte {
	if v.IsInfinite() || v.Class != typed.Time {
		return v.AppendText(nil)
	}
	if t.Places == 3 {
		return v.Time().AppendFormat(nil, "2006-01-02T15:04:05.000Z")
	}
	return v.Time().AppendFormat(nil, "2006-01-02T15:04:05.000000Z")
}

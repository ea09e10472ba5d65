package datafile

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed"
	"forebay/internal/typed/infer"
	"forebay/sinks/internal/kind/iceberg/datafile/partition"
)

// guardedClass returns the class of a numeric or boolean column whose type the settings did not
// choose, and [typed.Null] for any other column. Such a column is called guarded, because its type
// may have been guessed from a few records.
func (b *binding) guardedClass(i int) typed.Class {
	c, class := b.columns[i], b.schema.Class(i)
	isChosen := c.origin != "" || (c.from.typ != nil && c.from.typ.Equals(c.field.Type))
	isExactClass := class == typed.Int || class == typed.Decimal || class == typed.Bool
	mayBeGuessedDouble := b.fields && c.field.Type == iceberg.Float64Type{}
	if !isChosen && (isExactClass || mayBeGuessedDouble) {
		return class
	}
	return typed.Null
}

// guard refuses a value that a guarded column would alter or cannot store. The converter's own
// error would advise changing the column's type, which Iceberg does not allow.
func (s *shaper) guard(i int, v *typed.Value) (refused error) {
	c := s.columns[i]
	text := v.Class == typed.Text
	mayBeRounded := c.guarded == typed.Float && (text || v.Class == typed.Decimal)
	isOtherClass := !text && !v.IsNumber() && v.Class != typed.JSON
	isInferred := s.fields && c.from.typ == nil
	isInferredText := text && isInferred
	isBoolForNumber := v.Class == typed.Bool && c.guarded != typed.Bool
	switch {
	case isBoolForNumber && isInferred && s.fits(i, v):
		return s.wouldChange(c, "store true and false as numbers", iceberg.StringType{})
	case text && v.Connect, isOtherClass:
		return nil // the converter can judge these values better
	case isInferredText && isCode(v.Bytes) && s.fits(i, v):
		return s.wouldChange(c, "drop the leading 0 or +", iceberg.StringType{})
	case mayBeRounded && rounds(v) && s.fits(i, v):
		return s.wouldChange(c, "round the number", c.typeFor(*v))
	case !c.surelyFits(v) && !s.fits(i, v):
		return s.cannotWiden(c, s.betterType(i, *v))
	}
	return nil
}

func (b *binding) cannotWiden(c *column, better iceberg.Type) error {
	return fmt.Errorf("column %q (%v) cannot be widened in Iceberg for this value; %s", c.field.Name, c.field.Type, b.replacement(c, better))
}

// hasFixedForm reports whether t is a non-numeric type that Iceberg cannot promote to a more
// general one.
func hasFixedForm(t iceberg.Type) bool {
	switch t.(type) {
	case iceberg.DateType, iceberg.TimeType, iceberg.TimestampType, iceberg.TimestampTzType, iceberg.UUIDType, iceberg.FixedType:
		return true
	}
	return false
}

// guardForm refuses a value that shows that the source has changed the type of a column with a
// fixed form. It leaves an untyped value to the converter, because that is more likely to be a bad
// record.
func (s *shaper) guardForm(i int, v *typed.Value) (refused error) {
	var better iceberg.Type = iceberg.StringType{}
	switch {
	case v.Class == s.schema.Class(i), isInfinite(v):
		return nil
	case v.Class == typed.Local:
		better = iceberg.TimestampType{}
	case v.Class == typed.Time:
		better = iceberg.TimestampTzType{}
	case v.Class == typed.Date:
		better = iceberg.DateType{}
	case !s.unwraps || v.Connect:
		return nil
	}
	if s.fits(i, v) {
		return nil
	}
	return s.cannotWiden(s.columns[i], better)
}

// isInfinite reports whether v is one of PostgreSQL's infinite times, which do not indicate a new
// type.
func isInfinite(v *typed.Value) bool {
	return v.IsInfinite() || (v.Class == typed.Text && bytes.HasSuffix(v.Bytes, []byte("infinity")))
}

// isCode reports whether text starts with + or 0 followed by a digit, as postal codes and telephone
// numbers do but ordinary numbers do not.
func isCode(text []byte) bool {
	if len(text) < 2 {
		return false
	}
	return (text[0] == '+' || text[0] == '0') && text[1]-'0' <= 9
}

// rounds reports whether storing a fraction as a double would change it. The converter checks
// integers itself. If the number is unchanged, rounds replaces v with the float, so that it is
// parsed only once.
func rounds(v *typed.Value) bool {
	if !bytes.ContainsAny(v.Bytes, ".eE") || (v.Class == typed.Text && !typed.IsNumeral(v.Bytes)) {
		return false
	}
	f, same := typed.SameFloat(v.Bytes)
	if !same {
		f, same = typed.PrintedFloat(v.Bytes)
	}
	if same {
		*v = typed.Value{Class: typed.Float, Float: f}
	}
	return !same
}

// surelyFits reports whether v fits the column without a trial conversion, which saves converting
// typical values twice.
func (c *column) surelyFits(v *typed.Value) bool {
	if t, ok := c.field.Type.(iceberg.DecimalType); ok {
		whole, fraction, _ := bytes.Cut(v.Bytes, []byte("."))
		hasRoom := len(whole) <= t.Precision()-t.Scale() && len(fraction) <= t.Scale()
		return v.Class == typed.Decimal && hasRoom && !bytes.ContainsAny(v.Bytes, "eE")
	}
	return v.Class == c.guarded
}

// typeFor returns the type for a column that replaces c and can store v.
func (c *column) typeFor(v typed.Value) iceberg.Type {
	if c.from.fixed {
		return c.from.typ
	}
	if number := v.AppendText(nil); c.guarded != typed.Bool && typed.IsNumeral(number) {
		var seen infer.Values
		seen.Add(&typed.Value{Class: typed.Decimal, Bytes: number}, "")
		return typeOfValues(seen)
	}
	return iceberg.StringType{}
}

func (b *binding) wouldChange(c *column, how string, better iceberg.Type) error {
	return fmt.Errorf("column %q (%v) would %s; specify that type in types to allow this, or %s",
		c.field.Name, c.field.Type, how, b.replacement(c, better))
}

// replacement returns advice, in Spark SQL, on replacing c with a column of type t. The advice must
// be short, because the reason for a refusal is truncated at 256 bytes.
func (b *binding) replacement(c *column, t iceberg.Type) string {
	identifies := c.key || c.version || b.table.identifiesBy(c.field.ID)
	if identifies || c.field.Required {
		return "the table depends on this column, so backfill a new table in which it has the type " + strings.ReplaceAll(t.String(), " ", "")
	}
	name, old := c.field.Name, c.field.Name+"_old"
	if partition.NotAvro.MatchString(name) { // Spark SQL must quote the names that Avro forbids
		name, old = "`"+name+"`", "`"+old+"`"
	}
	return fmt.Sprintf("alter the table with RENAME COLUMN %s TO %s, then ADD COLUMN %[1]s %[3]s, and copy the old values", name, old, sparkName(t))
}

// sparkName returns Spark's name for a type, which differs from Iceberg's name for timestamps.
func sparkName(t iceberg.Type) string {
	switch t.(type) {
	case iceberg.TimestampType:
		return "timestamp_ntz"
	case iceberg.TimestampTzType:
		return "timestamp"
	}
	return strings.ReplaceAll(t.String(), " ", "")
}

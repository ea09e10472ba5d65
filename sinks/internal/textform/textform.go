// Package textform formats the values of a mapping's columns as text, for outputs that have no
// types: CSV fields and folder names. A value is converted before it is formatted only if its
// column declares a type or a unit.
package textform

import (
	"bytes"
	"errors"
	"math"
	"strconv"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/internal/mapped"
)

// ErrUnchanged refuses a change event that leaves a value out.
var ErrUnchanged = errors.New("the change event omits this unchanged value, and a file has no earlier row to copy it from: set REPLICA IDENTITY FULL on the source table")

// Column is a column of a mapping. The zero value converts nothing. It is safe for concurrent use.
type Column struct {
	typed.Watched
	Kind string
	// Stated is true if Kind comes from the column's type or unit.
	Stated bool
	typ    typed.Type
}

// Of describes the columns of a mapper, which may be nil.
func Of(m sinks.Mapper) []Column {
	columns := make([]Column, len(sinks.Columns(m)))
	for i, from := range mapped.Describe(m).Columns {
		c := &columns[i]
		c.Watched = typed.Watched{Name: from.Name, Rules: from.Rules, Reads: from.Reads}
		c.Kind, c.Stated = from.Kind, from.Stated
		if !c.Stated && c.Rules.Unit != "" {
			c.Kind, c.Stated = kindWith(c.Rules.Unit, c.Kind), true
		}
		if c.Stated {
			c.typ = sinks.TypeOf(c.Kind)
			c.Class = c.typ.Class
		}
	}
	return columns
}

// kindWith returns the kind of a column that states only its unit.
func kindWith(unit typed.Unit, known string) string {
	switch {
	case sinks.TypeOf(known).Class.IsTemporal():
		return known
	case unit == typed.Days:
		return sinks.KindDate
	}
	return sinks.KindMicros
}

// IsNil tells whether a file has nil for a value.
func IsNil(v *typed.Value) bool { return v.IsNil() || (v.Class == typed.Bytes && v.Bytes == nil) }

// Convert gives v the stated type, and any kind of nil the class Null. An error refuses the
// record.
func (c *Column) Convert(v *typed.Value) error {
	switch {
	case IsNil(v):
		*v = typed.Value{}
	case v.Class == typed.Unchanged:
		return ErrUnchanged
	case c.Stated:
		return typed.Convert(&c.typ, &c.Rules, v)
	}
	return nil
}

// Append appends the text of a converted value.
func (c *Column) Append(dst []byte, v *typed.Value) []byte {
	released := !c.Rules.Strict && !c.Stated // version 0.3 has read fractions as floats
	switch size := math.Abs(v.Float); {
	case v.Class == typed.Float && (released || size < 1e-6 || (size >= 1e21 && size <= math.MaxFloat64)):
		return strconv.AppendFloat(dst, v.Float, 'g', -1, 64)
	case v.Class == typed.Decimal && released && !colkind.HasDecimals(c.Kind):
		if f, same := typed.SameFloat(v.Bytes); same && bytes.ContainsAny(v.Bytes, ".eE") {
			return strconv.AppendFloat(dst, f, 'g', -1, 64)
		}
	}
	return v.AppendText(dst)
}

package envelope

import (
	"encoding/base64"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks"
)

// IsLogicalType tells whether a name is that of a logical type of Kafka Connect or Debezium.
func IsLogicalType(name string) bool {
	_, known := logicalTypes[name]
	return known
}

// Kind returns the kind of a column for the values of a prepared schema.
func (s *Schema) Kind() string { return s.kind }

// IsScalar tells whether a value of a prepared schema is a single one after decoding. That is also so
// for a struct that stands for a decimal.
func (s *Schema) IsScalar() bool { return s.form != asNested }

// Logical gives values the meaning of their logical types, for the decoders of other formats. Its
// results are valid until Reset. The zero value is ready for one goroutine.
type Logical struct{ decoder }

// Reset lets the Logical use its memory again.
func (l *Logical) Reset() {
	if cap(l.made)+cap(l.doc) > keepBytes {
		l.decoder = decoder{}
	}
	l.reset()
}

// Decode converts a scalar as its format has encoded it, such as the days of a date. Bytes may be
// base64 or have the class Bytes.
func (l *Logical) Decode(s *Schema, v *typed.Value) (err error) {
	if v.Class != typed.Bytes {
		return l.value(s, v)
	}
	switch s.form {
	case asBase64:
	case asDecimal:
		*v, err = l.Decimal(v.Bytes, s.size)
	case asBits:
		*v = typed.Value{Class: typed.Text, Checked: true, Bytes: l.keep(appendBits(l.made, v.Bytes, s.size))}
	default:
		return s.misfit()
	}
	if len(l.made) > MaxGrowth {
		return ErrTooLarge
	}
	return err
}

// Decimal returns a big-endian two's complement, divided by 10^scale. No bytes mean 0.
func (l *Logical) Decimal(unscaled []byte, scale int) (typed.Value, error) {
	if len(unscaled) == 0 {
		unscaled = []byte{0}
	}
	made, err := typed.AppendUnscaled(l.made, unscaled, scale)
	return typed.Value{Class: typed.Decimal, Checked: true, Bytes: l.keep(made)}, err
}

// Restore undoes [AppendJSON] for a value that was taken out of a nested document. A value stays as it
// is if it does not fit its schema, or if its class would drop digits.
func (l *Logical) Restore(s *typed.Schema, v *typed.Value) {
	switch {
	case s == nil || v.IsNil() || v.Class == typed.Unchanged:
	case v.Class == typed.JSON:
		MarkBytes(s, v)
	case s.Kind == "float":
		restoreFloat(v)
	case v.Class != typed.Text:
	case s.Kind == "bytes":
		if made, err := base64.StdEncoding.AppendDecode(l.made, v.Bytes); err == nil {
			*v = typed.Value{Class: typed.Bytes, Bytes: l.keep(made)}
		}
	case strings.HasPrefix(s.Kind, sinks.KindDecimal):
		if read, err := l.scanner.Value(v.Bytes); err == nil && read.IsNumber() {
			*v = read
		}
	default:
		restoreTime(s.Kind, v)
	}
}

// MarkBytes tells the columns that a list, struct or map has bytes in base64.
func MarkBytes(s *typed.Schema, v *typed.Value) {
	v.Base64 = s.HoldsBytes
	v.Connect = v.Connect || s.Column == "bytes[]"
}

func restoreFloat(v *typed.Value) {
	switch v.Class {
	case typed.Text:
		if special, ok := typed.ConnectNonFinite(v.Bytes); ok {
			*v = special
		}
	case typed.Decimal:
		if f, same := typed.SameFloat(v.Bytes); same {
			*v = typed.Value{Class: typed.Float, Float: f}
		}
	}
}

// timeTypes has the finest type for each kind of time.
var timeTypes = map[string]typed.Type{
	sinks.KindMillis: sinks.TypeOf(sinks.KindMicros), sinks.KindMicros: sinks.TypeOf(sinks.KindMicros),
	sinks.KindLocal: sinks.TypeOf(sinks.KindLocal), sinks.KindDate: sinks.TypeOf(sinks.KindDate),
	sinks.KindClock: sinks.TypeOf(sinks.KindClock), sinks.KindInterval: sinks.TypeOf(sinks.KindInterval),
}

// IsTimeKind tells whether a kind is that of a moment, a date, a time of day or an interval.
func IsTimeKind(kind string) bool {
	_, isTime := timeTypes[kind]
	return isTime
}

func restoreTime(kind string, v *typed.Value) {
	t, isTime := timeTypes[kind]
	read, rules := *v, typed.Rules{Strict: true}
	if isTime && !typed.Rounds(&t, &rules, v) && typed.Convert(&t, &rules, &read) == nil {
		*v = read
	}
}

package envelope

import (
	"encoding/base64"
	"strings"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/internal/dialect"
)

// IsLogicalType tells whether a name is that of a logical type of Kafka Connect or Debezium that a
// dialect decodes.
func IsLogicalType(name string, types dialect.Types) bool {
	_, known := logicalTypes[name]
	switch types {
	case dialect.ConnectTypes:
		return known && strings.HasPrefix(name, ConnectData)
	case dialect.ConnectNumbers:
		return name == ConnectData+"Decimal"
	case dialect.DebeziumTypes:
		return known && !strings.HasPrefix(name, Moment)
	case dialect.AllTypes:
	}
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
	if s == nil {
		return
	}
	switch {
	case v.Class == typed.JSON:
		MarkBytes(s, v)
	case v.Class == typed.Text:
		l.restoreText(s.Kind, v)
	case v.Class == typed.Decimal && s.Kind == colkind.Float.Name():
		if f, same := typed.SameFloat(v.Bytes); same {
			*v = typed.Value{Class: typed.Float, Float: f}
		}
	}
}

// These are the finest types for the kinds of time.
var (
	instantType  = sinks.TypeOf(sinks.KindMicros)
	localType    = sinks.TypeOf(sinks.KindLocal)
	dateType     = sinks.TypeOf(sinks.KindDate)
	clockType    = sinks.TypeOf(sinks.KindClock)
	intervalType = sinks.TypeOf(sinks.KindInterval)
)

// restoreText restores a value that the document contains as a string.
func (l *Logical) restoreText(kind string, v *typed.Value) {
	switch colkind.Of(kind) {
	case colkind.Float:
		if special, ok := typed.ConnectNonFinite(v.Bytes); ok {
			*v = special
		}
	case colkind.Bytes:
		if made, err := base64.StdEncoding.AppendDecode(l.made, v.Bytes); err == nil {
			*v = typed.Value{Class: typed.Bytes, Bytes: l.keep(made)}
		}
	case colkind.Decimal, colkind.SizedDecimal:
		l.restoreDecimal(v)
	case colkind.Array, colkind.Unknown:
		if colkind.HasDecimals(kind) {
			l.restoreDecimal(v)
		}
	case colkind.Millis, colkind.Micros:
		restoreTime(instantType, v)
	case colkind.Local:
		restoreTime(localType, v)
	case colkind.Date:
		restoreTime(dateType, v)
	case colkind.Clock:
		restoreTime(clockType, v)
	case colkind.Interval:
		restoreTime(intervalType, v)
	case colkind.Any, colkind.Bool, colkind.Int32, colkind.Int, colkind.Uint, colkind.String,
		colkind.UUID, colkind.JSON, colkind.RecordTime:
		return
	}
}

func (l *Logical) restoreDecimal(v *typed.Value) {
	if read, err := l.scanner.Value(v.Bytes); err == nil && read.IsNumber() {
		*v = read
	}
}

func restoreTime(t typed.Type, v *typed.Value) {
	read := *v
	rules := typed.Rules{Strict: true}
	if !typed.Rounds(&t, &rules, v) && typed.Convert(&t, &rules, &read) == nil {
		*v = read
	}
}

var bytesArray = colkind.ArrayOf(colkind.Bytes.Name())

// MarkBytes tells the columns that a list, struct or map has bytes in base64.
func MarkBytes(s *typed.Schema, v *typed.Value) {
	v.Base64 = s.HoldsBytes
	v.Connect = v.Connect || s.Column == bytesArray
}

package registry

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/dialect"
)

// known is a kind of Protobuf message that stands for a plain value.
type known int

const (
	knownNot known = iota
	// knownWrapper has one field, which is its value. Struct and ListValue count as wrappers too.
	knownWrapper
	knownValue
	knownTimestamp
	knownDuration
	knownDate
	knownDecimal
	// knownConnectTime is one of connectTimes, if the dialect has Kafka Connect's types.
	knownConnectTime
)

func wellKnown(m protoreflect.MessageDescriptor, types dialect.Types) known {
	name := m.FullName()
	isJSON := name == "google.protobuf.Struct" || name == "google.protobuf.Value" || name == "google.protobuf.ListValue"
	switch asConnect := types != dialect.AllTypes; {
	case asConnect && connectTimes[name] != nil:
		return knownConnectTime
	case asConnect && (isJSON || name == "google.protobuf.Duration"):
		return knownNot
	case name == "google.protobuf.Timestamp":
		return knownTimestamp
	case name == "google.protobuf.Duration":
		return knownDuration
	case name == "google.protobuf.Value":
		return knownValue
	case name == "google.type.Date":
		return knownDate
	case name == "confluent.type.Decimal":
		return knownDecimal
	case name.Parent() == "google.protobuf" && m.Fields().Len() == 1 &&
		(strings.HasSuffix(string(name), "Value") || name.Name() == "Struct"):
		return knownWrapper
	}
	return knownNot
}

// plain replaces the fields of a well-known message with the value that they stand for. A schema
// may define such a name in its own way, so no field's type is taken for granted.
func (t protobufTree) plain(m protoreflect.Message, fields map[string]any) (any, error) {
	number := func(name string) int { n, _ := fields[name].(int); return n }
	all := m.Descriptor().Fields()
	switch wellKnown(m.Descriptor(), t.dialect.Types) {
	case knownConnectTime:
		return connectTimes[m.Descriptor().FullName()].plain(number, t.dialect.Types)
	case knownWrapper:
		return fields[string(all.Get(0).Name())], nil
	case knownValue:
		for i := range all.Len() {
			if f := all.Get(i); m.Has(f) && f.Enum() == nil { // the enum is null_value
				return fields[string(f.Name())], nil
			}
		}
		return nil, nil
	case knownTimestamp:
		return timestampText(number("seconds"), number("nanos"))
	case knownDuration:
		return durationText(number("seconds"), number("nanos"))
	case knownDate:
		return dateText(number("year"), number("month"), number("day")), nil
	case knownDecimal:
		text, _ := fields["value"].(string)
		unscaled, err := base64.StdEncoding.DecodeString(text)
		if err != nil {
			return nil, errors.New("a Decimal has no bytes value")
		}
		return decimalText(string(unscaled), number("scale"), t.host)
	default:
		return fields, nil
	}
}

// plain is [protobufTree.plain] for a protobufWriter.
func (w *protobufWriter) plain(m opened, v *typed.Value) (err error) {
	named := func(name string) (part typed.Value) {
		start := len(w.out)
		if i := slices.IndexFunc(m.fields, func(f fieldPlan) bool { return f.name == name }); i >= 0 && err == nil {
			err = w.field(m, i, &part)
		}
		w.out = w.out[:start]
		return part
	}
	number := func(name string) int { return int(named(name).Int) }
	var invalid error
	switch m.known {
	case knownWrapper:
		return w.field(m, 0, v)
	case knownValue:
		*v = typed.Value{}
		for i := range m.fields {
			if w.chains[m.chains+i].first != 0 && m.fields[i].enum == nil { // the enum is null_value
				return w.field(m, i, v)
			}
		}
	case knownConnectTime:
		*v, invalid = m.time.value(number, m.types)
	case knownTimestamp:
		*v, invalid = timestampValue(number("seconds"), number("nanos"))
	case knownDuration:
		var text string
		text, invalid = durationText(number("seconds"), number("nanos"))
		*v = typed.OfText(text)
	case knownDate:
		*v = typed.OfText(dateText(number("year"), number("month"), number("day")))
		w.logical.Restore(dateSchema, v)
	default:
		*v, invalid = w.logical.Decimal(named("value").Bytes, number("scale"))
	}
	return cmp.Or(err, invalid)
}

var dateSchema = typed.NewSchema(typed.Shape{Kind: sinks.KindDate})

func dateText(year, month, day int) string { return fmt.Sprintf("%04d-%02d-%02d", year, month, day) }

var errTimestampRange = errors.New("a Timestamp is outside the years 1 to 9999")

func isTimestamp(seconds, nanos int) bool {
	return seconds >= firstSecond && seconds <= lastSecond && nanos >= 0 && nanos < 1e9
}

func timestampText(seconds, nanos int) (string, error) {
	if !isTimestamp(seconds, nanos) {
		return "", errTimestampRange
	}
	return time.Unix(int64(seconds), 0).UTC().Format("2006-01-02T15:04:05") + fractionText(nanos) + "Z", nil
}

// timestampValue gives a time with nanoseconds as text, like [avroWriter.decodeLogical].
func timestampValue(seconds, nanos int) (typed.Value, error) {
	if isTimestamp(seconds, nanos) && nanos%1000 == 0 {
		return typed.Value{Class: typed.Time, Int: int64(seconds)*1e6 + int64(nanos/1000)}, nil
	}
	text, err := timestampText(seconds, nanos)
	return typed.OfText(text), err
}

// fractionText writes nanoseconds with 0, 3, 6 or 9 digits, as Protobuf's JSON does.
func fractionText(nanos int) string {
	text := fmt.Sprintf(".%09d", nanos)
	for range 3 {
		text = strings.TrimSuffix(text, "000")
	}
	return strings.TrimSuffix(text, ".")
}

func durationText(seconds, nanos int) (string, error) {
	const most = 315_576_000_000 // 10,000 years
	switch {
	case seconds < -most || seconds > most || nanos <= -1e9 || nanos >= 1e9, seconds < 0 && nanos > 0, seconds > 0 && nanos < 0:
		return "", errors.New("a Duration is out of range")
	case seconds < 0 || nanos < 0:
		return fmt.Sprintf("-%d%ss", -seconds, fractionText(-nanos)), nil
	}
	return fmt.Sprintf("%d%ss", seconds, fractionText(nanos)), nil
}

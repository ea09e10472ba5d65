package registry

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"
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
)

func wellKnown(m protoreflect.MessageDescriptor) known {
	switch name := m.FullName(); {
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
func plain(m protoreflect.Message, fields map[string]any, host Host) (any, error) {
	number := func(name string) int { n, _ := fields[name].(int); return n }
	all := m.Descriptor().Fields()
	switch wellKnown(m.Descriptor()) {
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
		seconds, nanos := number("seconds"), number("nanos")
		if seconds < firstSecond || seconds > lastSecond || nanos < 0 || nanos >= 1e9 {
			return nil, errors.New("a Timestamp lies outside the years 1 to 9999")
		}
		return time.Unix(int64(seconds), 0).UTC().Format("2006-01-02T15:04:05") + fractionText(nanos) + "Z", nil
	case knownDuration:
		return durationText(number("seconds"), number("nanos"))
	case knownDate:
		return fmt.Sprintf("%04d-%02d-%02d", number("year"), number("month"), number("day")), nil
	case knownDecimal:
		text, _ := fields["value"].(string)
		unscaled, err := base64.StdEncoding.DecodeString(text)
		if err != nil {
			return nil, errors.New("a Decimal has no bytes")
		}
		return decimalText(string(unscaled), number("scale"), host)
	default:
		return fields, nil
	}
}

// fractionText writes nanoseconds with 0, 3, 6 or 9 digits, as Protobuf's JSON does.
func fractionText(nanos int) string {
	text := fmt.Sprintf(".%09d", nanos)
	for range 3 {
		text = strings.TrimSuffix(text, "000")
	}
	return strings.TrimSuffix(text, ".")
}

func durationText(seconds, nanos int) (any, error) {
	const most = 315_576_000_000 // 10,000 years
	switch {
	case seconds < -most || seconds > most || nanos <= -1e9 || nanos >= 1e9, seconds < 0 && nanos > 0, seconds > 0 && nanos < 0:
		return nil, errors.New("a Duration is out of its range")
	case seconds < 0 || nanos < 0:
		return fmt.Sprintf("-%d%ss", -seconds, fractionText(-nanos)), nil
	}
	return fmt.Sprintf("%d%ss", seconds, fractionText(nanos)), nil
}

package registry

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/dialect"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/registry/internal/lineage"
)

// connectTime is a message that Confluent's converter turns into one of Kafka Connect's time types.
type connectTime struct {
	// kind is that of a column for the time, and numberKind that of a column for Connect's number.
	kind, numberKind string
	class            typed.Class
	unit             typed.Unit
	// logical is Avro's logical type for the same number.
	logical string
	// count returns Connect's number. Like the converter, it drops fractions of a millisecond.
	count func(field func(name string) int) (int, error)
}

var connectTimes = map[protoreflect.FullName]*connectTime{
	"google.protobuf.Timestamp": {sinks.KindMillis, kindInt, typed.Time, typed.Millis, "timestamp-millis", timestampMillis},
	"google.type.Date":          {sinks.KindDate, kindInt32, typed.Date, typed.Days, "date", dateDays},
	"google.type.TimeOfDay":     {sinks.KindClock, kindInt32, typed.Clock, typed.Millis, "time-millis", timeOfDayMillis},
}

func timestampMillis(field func(name string) int) (int, error) {
	seconds, nanos := field("seconds"), field("nanos")
	if !isTimestamp(seconds, nanos) {
		return 0, errTimestampRange
	}
	return seconds*1e3 + nanos/1e6, nil
}

func dateDays(field func(name string) int) (int, error) {
	year, month, day := field("year"), time.Month(field("month")), field("day")
	date := time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
	if y, m, d := date.Date(); y != year || m != month || d != day || year < 1 || year > 9999 {
		return 0, errors.New("a Date is incomplete, or is not a day of the years 1 to 9999")
	}
	return int(date.Unix() / secondsPerDay), nil
}

func timeOfDayMillis(field func(name string) int) (int, error) {
	hours, minutes, seconds, nanos := field("hours"), field("minutes"), field("seconds"), field("nanos")
	if min(hours, minutes, seconds, nanos) < 0 || hours > 23 || minutes > 59 || seconds > 59 || nanos >= 1e9 {
		return 0, errors.New("a TimeOfDay is out of range")
	}
	return ((hours*60+minutes)*60+seconds)*1e3 + nanos/1e6, nil
}

func (t *connectTime) columnKind(types dialect.Types) string {
	if types == dialect.ConnectNumbers {
		return t.numberKind
	}
	return t.kind
}

func (t *connectTime) value(field func(name string) int, types dialect.Types) (typed.Value, error) {
	n, err := t.count(field)
	if err != nil || types == dialect.ConnectNumbers {
		return ofInt(int64(n)), err
	}
	return typed.ConnectTime(t.class, t.unit, int64(n))
}

// plain is value for the result of a decoding function.
func (t *connectTime) plain(field func(name string) int, types dialect.Types) (any, error) {
	n, err := t.count(field)
	if err != nil || types == dialect.ConnectNumbers {
		return n, err
	}
	return timeText(t.logical, n), nil
}

// kindIn returns the kind as which a field is read. Kafka Connect has no unsigned numbers, so its converter
// reads the same 64 bits as a signed number.
func kindIn(types dialect.Types, f protoreflect.FieldDescriptor) protoreflect.Kind {
	switch kind := f.Kind(); {
	case types != dialect.AllTypes && kind == protoreflect.Uint64Kind:
		return protoreflect.Int64Kind
	case types != dialect.AllTypes && kind == protoreflect.Fixed64Kind:
		return protoreflect.Sfixed64Kind
	default:
		return kind
	}
}

// oneofStruct is a oneof as Confluent's converter gives it: a struct of its fields, or null.
type oneofStruct struct {
	name   string
	fields []protoreflect.FieldDescriptor
}

// membersOf returns the members of a message's value in their order: first the oneofs that are structs,
// and then the remaining fields.
func membersOf(m protoreflect.MessageDescriptor, d dialect.Dialect) (oneofs []oneofStruct, fields []protoreflect.FieldDescriptor) {
	hasStructs := d.Unions == dialect.ConnectUnions && wellKnown(m, d.Types) == knownNot
	for i := range m.Oneofs().Len() {
		if oneof := m.Oneofs().Get(i); hasStructs && !oneof.IsSynthetic() { // the synthetic ones come last
			oneofs = append(oneofs, oneofStruct{name: fmt.Sprint(oneof.Name(), "_", i)})
		}
	}
	for i := range m.Fields().Len() {
		f := m.Fields().Get(i)
		if oneof := f.ContainingOneof(); oneof != nil && oneof.Index() < len(oneofs) {
			oneofs[oneof.Index()].fields = append(oneofs[oneof.Index()].fields, f)
		} else {
			fields = append(fields, f)
		}
	}
	return oneofs, fields
}

// oneof reads a [oneofStruct].
func (w *protobufWriter) oneof(m opened, members []int, v *typed.Value) error {
	isSet := func(i int) bool { return w.chains[m.chains+i].first != 0 }
	if *v = (typed.Value{}); !slices.ContainsFunc(members, isSet) {
		return nil
	}
	start := len(w.out)
	w.out = append(w.out, '{')
	for _, i := range members {
		w.out = envelope.AppendName(w.out, bytesOf(m.fields[i].name))
		if !isSet(i) {
			w.out = append(w.out, "null"...)
		} else if err := w.finish(v, w.field(m, i, v)); err != nil {
			return inField(m.fields[i].name, err)
		}
	}
	w.out = append(w.out, '}')
	*v = w.writtenSince(start)
	return nil
}

// moveFrom is [protobufWriter.oneof] for the result of a decoding function.
func (o oneofStruct) moveFrom(m protoreflect.Message, fields map[string]any) any {
	members := map[string]any{}
	for _, f := range o.fields {
		name := string(f.Name())
		if members[name] = nil; m.Has(f) {
			members[name] = fields[name]
		}
		delete(fields, name)
	}
	if !slices.ContainsFunc(o.fields, m.Has) {
		return nil
	}
	return members
}

// connectMessage matches the names that Debezium gives its schemas, and that the converter gives to a schema
// without a name.
var connectMessage = regexp.MustCompile(`^(Key|Value|Envelope|ConnectDefault\d+)$`)

func (s *Schema) findDoubtfulRename() string {
	c, isProtobuf := s.codec.(*protobufCodec)
	if !isProtobuf || c.file.Messages().Len() == 0 || !connectMessage.MatchString(string(c.file.Messages().Get(0).Name())) {
		return ""
	}
	for _, message := range s.outline() {
		for _, f := range message.Fields {
			if names := s.renames[lineage.Member{Type: message.FullName, Field: f.Name}]; len(names) > 0 {
				return fmt.Sprintf("the fields %q and %q of %s", f.Name, names[0], message.FullName)
			}
		}
	}
	return ""
}

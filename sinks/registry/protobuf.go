package registry

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	"forebay/sinks/internal/dialect"
)

var (
	errMalformed     = errors.New("the data is malformed or truncated")
	errOtherWireType = errors.New("the wire type of the data does not match the schema")
)

func (c *protobufCodec) decode(payload string, host Host) (Decoded, error) {
	r := avroReader{data: payload} // the indexes are zigzag numbers, as in Avro
	m, err := c.message(&r)
	if err != nil {
		return Decoded{}, err
	}
	if err := host.Pay(len(r.data)); err != nil {
		return Decoded{}, err
	}
	data := []byte(r.data)
	if err := prepay(m, data, host, 0); err != nil {
		return Decoded{}, err
	}
	message := dynamicpb.NewMessage(m)
	options := proto.UnmarshalOptions{DiscardUnknown: true, RecursionLimit: 2 * maxDepth, Resolver: new(protoregistry.Types)}
	if options.Unmarshal(data, message) != nil { // the library's error text varies between builds
		return Decoded{}, errors.New("a string is not valid UTF-8, a required field is missing, or a list is malformed")
	}
	v, err := protobufTree{host, c.dialect}.messageValue(message)
	return Decoded{Value: v, shape: c.shapes[m.FullName()]}, err
}

// message reads the message indexes: their count, and a path through the nested messages. The
// count 0 is short for the first message. The path must lead to exactly one message.
func (c *protobufCodec) message(r *avroReader) (protoreflect.MessageDescriptor, error) {
	if c.only != nil {
		return c.only, nil
	}
	const noSuch = "the message indexes do not identify a message in the schema"
	count, err := r.index(maxDepth, noSuch)
	if err != nil {
		return nil, err
	}
	top, i := c.file.Messages(), 0
	if count > 0 {
		if i, err = r.index(top.Len(), noSuch); err != nil {
			return nil, err
		}
	}
	if top.Len() == 0 {
		return nil, errors.New(noSuch)
	}
	if count <= 1 {
		return top.Get(i), nil
	}
	found := []protoreflect.MessageDescriptor{top.Get(i)}
	for range count - 1 {
		if i, err = r.index(math.MaxInt32, noSuch); err != nil {
			return nil, err
		}
		if found = c.nested(found, i); len(found) == 0 {
			return nil, errors.New(noSuch)
		}
	}
	if len(found) > 1 {
		return nil, fmt.Errorf("the message indexes are ambiguous, so define the message at the top level: producers count map fields differently, and could mean %s or %s",
			found[0].FullName(), found[1].FullName())
	}
	return found[0], nil
}

// nested returns the messages inside parents that a producer may give the index i. A map field has
// a hidden nested message for its entries. A producer may have counted any number of the hidden
// messages before its own.
func (c *protobufCodec) nested(parents []protoreflect.MessageDescriptor, i int) (found []protoreflect.MessageDescriptor) {
	for _, parent := range parents {
		messages, declared := parent.Messages(), 0
		for k := 0; k < messages.Len() && declared <= i; k++ {
			m := messages.Get(k)
			if m.IsMapEntry() && !c.spellsOutEntries {
				continue
			}
			declared++
			if k >= i {
				found = append(found, m)
			}
		}
	}
	return found
}

// prepay walks the encoded message, and pays for the memory that the library will take. It also
// refuses a field whose wire type differs from the schema. The library would skip such a field.
func prepay(m protoreflect.MessageDescriptor, data []byte, host Host, depth int) error {
	if depth > maxDepth {
		return errTooDeep
	}
	if err := host.Pay(mapBytes); err != nil {
		return err
	}
	for len(data) > 0 {
		number, typ, tag := protowire.ConsumeTag(data)
		if tag < 0 || !number.IsValid() {
			return errMalformed
		}
		size := protowire.ConsumeFieldValue(number, typ, data[tag:])
		if size < 0 {
			return errMalformed
		}
		if f := m.Fields().ByNumber(number); f != nil {
			if err := prepayField(f, typ, data[tag:tag+size], host, depth); err != nil {
				return inField(string(f.Name()), err)
			}
		}
		data = data[tag+size:]
	}
	return nil
}

func prepayField(f protoreflect.FieldDescriptor, typ protowire.Type, value []byte, host Host, depth int) error {
	switch want := wireType(f.Kind()); {
	case f.IsList() && typ == protowire.BytesType && want != typ && want != protowire.StartGroupType:
		// This is a packed repeated field.
		width := map[protowire.Type]int{protowire.VarintType: 1, protowire.Fixed32Type: 4, protowire.Fixed64Type: 8}[want]
		return host.Pay(len(value) / width * valueBytes)
	case typ != want:
		return errOtherWireType
	case typ == protowire.StartGroupType:
		value, _ = protowire.ConsumeGroup(f.Number(), value)
	case f.Message() != nil:
		value, _ = protowire.ConsumeBytes(value)
	default:
		return host.Pay(valueBytes + len(value))
	}
	return prepay(f.Message(), value, host, depth+1)
}

func wireType(kind protoreflect.Kind) protowire.Type {
	switch kind {
	case protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind, protoreflect.FloatKind:
		return protowire.Fixed32Type
	case protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind, protoreflect.DoubleKind:
		return protowire.Fixed64Type
	case protoreflect.StringKind, protoreflect.BytesKind, protoreflect.MessageKind:
		return protowire.BytesType
	case protoreflect.GroupKind:
		return protowire.StartGroupType
	default:
		return protowire.VarintType
	}
}

// protobufTree converts the library's messages into the values of expressions.
type protobufTree struct {
	host    Host
	dialect dialect.Dialect
}

// messageValue returns every field of a message. An unset field is nil if it tracks presence and
// declares no default. Any other unset field has its default value.
func (t protobufTree) messageValue(m protoreflect.Message) (any, error) {
	all := m.Descriptor().Fields()
	if err := t.host.Pay(mapBytes + all.Len()*valueBytes); err != nil {
		return nil, err
	}
	fields := make(map[string]any, all.Len())
	for i := range all.Len() {
		f := all.Get(i)
		v, err := t.fieldValue(m, f)
		if err != nil {
			return nil, inField(string(f.Name()), err)
		}
		fields[string(f.Name())] = v
	}
	if namer, ok := t.host.(Namer); ok {
		if err := nameMessage(m, fields, namer); err != nil {
			return nil, err
		}
	}
	if t.dialect.Unions == dialect.ConnectUnions {
		oneofs, _ := membersOf(m.Descriptor(), t.dialect)
		for _, oneof := range oneofs {
			fields[oneof.name] = oneof.moveFrom(m, fields)
		}
	}
	return t.plain(m, fields)
}

func nameMessage(m protoreflect.Message, fields map[string]any, namer Namer) error {
	err := namer.Name(fields, "", string(m.Descriptor().FullName()))
	for all, i := m.Descriptor().Oneofs(), 0; i < all.Len() && err == nil; i++ {
		if set := m.WhichOneof(all.Get(i)); set != nil {
			err = namer.Name(fields, string(all.Get(i).Name()), string(set.Name()))
		}
	}
	return err
}

func (t protobufTree) fieldValue(m protoreflect.Message, f protoreflect.FieldDescriptor) (_ any, err error) {
	switch {
	case f.HasPresence() && !m.Has(f) && !f.HasDefault():
		return nil, nil
	case f.IsList():
		from := m.Get(f).List()
		list := make([]any, from.Len())
		for i := 0; i < len(list) && err == nil; i++ {
			list[i], err = t.singleValue(f, from.Get(i))
		}
		return list, err
	case f.IsMap():
		return t.mapValue(f, m.Get(f).Map())
	}
	return t.singleValue(f, m.Get(f))
}

// mapValue visits the keys in sorted order, so that every attempt meets the same error first.
func (t protobufTree) mapValue(f protoreflect.FieldDescriptor, from protoreflect.Map) (_ any, err error) {
	values := make(map[string]protoreflect.Value, from.Len())
	from.Range(func(k protoreflect.MapKey, v protoreflect.Value) bool {
		values[k.String()] = v
		return true
	})
	entries := make(map[string]any, len(values))
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if entries[key], err = t.singleValue(f.MapValue(), values[key]); err != nil {
			return nil, err
		}
	}
	return entries, nil
}

func (t protobufTree) singleValue(f protoreflect.FieldDescriptor, v protoreflect.Value) (any, error) {
	switch x := v.Interface().(type) {
	case int32, int64:
		return int(v.Int()), nil
	case uint32, uint64:
		if v.Uint() > math.MaxInt64 && t.dialect.Types == dialect.AllTypes { // see kindIn
			return t.host.BigInt(strconv.FormatUint(v.Uint(), 10)), nil
		}
		return int(v.Uint()), nil
	case float32:
		return widen(x), nil
	case []byte:
		return bytesText(string(x), t.host)
	case protoreflect.EnumNumber:
		if symbol := f.Enum().Values().ByNumber(x); symbol != nil {
			return string(symbol.Name()), nil
		}
		return strconv.Itoa(int(x)), nil
	case protoreflect.Message:
		return t.messageValue(x)
	default: // a bool, a float64 or a string
		return x, nil
	}
}

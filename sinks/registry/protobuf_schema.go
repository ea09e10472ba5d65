package registry

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"forebay/sinks"
	"forebay/sinks/internal/dialect"
	"forebay/sinks/registry/internal/protosource"
)

type protobufCodec struct {
	file protoreflect.FileDescriptor
	// shapes has every message of the file, by its full name.
	shapes map[protoreflect.FullName]*shape
	// spellsOutEntries means that the source declares the entries of maps as messages, as every
	// descriptor does. All producers count those in the message indexes.
	spellsOutEntries bool
	// only is the message of all data, which then has no message indexes. It is nil for a schema from
	// a registry.
	only    protoreflect.MessageDescriptor
	plans   func() plans
	dialect dialect.Dialect
}

func compileProtobuf(sources []source) (*protobufCodec, error) {
	const main = "(the schema)"
	texts := map[string]string{main: sources[len(sources)-1].Schema}
	for _, s := range sources[:len(sources)-1] {
		texts[s.name] = s.Schema
	}
	c := new(protobufCodec)
	// An import is looked for among the references and in the program, never on the disk.
	open := func(name string) (protocompile.SearchResult, error) {
		if text, ok := texts[name]; ok {
			found := protosource.Of(name, text)
			if name == main {
				c.spellsOutEntries = found.Proto != nil
			}
			return found, nil
		}
		if found, ok := protosource.BuiltIn(name); ok {
			return found, nil
		}
		return protocompile.SearchResult{}, fmt.Errorf("the schema imports %q, which is not among its references", name)
	}
	compiler := protocompile.Compiler{
		Resolver: protocompile.WithStandardImports(protocompile.ResolverFunc(open)), MaxParallelism: 1,
	}
	files, err := compiler.Compile(context.Background(), main)
	if err != nil {
		return nil, err
	}
	c.file = files[0]
	c.prepare()
	return c, nil
}

func (c *protobufCodec) prepare() {
	c.shapes, c.plans = map[protoreflect.FullName]*shape{}, sync.OnceValue(c.makePlans)
	c.describe(c.file.Messages())
}

func (c *protobufCodec) describe(messages protoreflect.MessageDescriptors) {
	for i := range messages.Len() {
		m := messages.Get(i)
		s := &shape{name: string(m.Name()), fullName: string(m.FullName())}
		if wellKnown(m, c.dialect.Types) == knownNot {
			s.level = func(d describer) level { return d.message(m) }
		}
		for k := range m.Fields().Len() {
			f := m.Fields().Get(k)
			id := strconv.Itoa(int(f.Number()))
			s.fields = append(s.fields, field{
				name: string(f.Name()), ids: []string{id}, kind: protobufKind(f, c.dialect.Types), optional: true,
				listsBytes: f.IsList() && f.Kind() == protoreflect.BytesKind,
			}.withType(describer{}.protobufPart(f).open))
		}
		c.shapes[m.FullName()] = s
		c.describe(m.Messages())
	}
}

func (c *protobufCodec) shape(message string) (*shape, error) {
	if message == "" {
		if c.file.Messages().Len() == 0 {
			return nil, errors.New("the schema does not define a message")
		}
		message = string(c.file.Messages().Get(0).FullName())
	}
	for _, name := range []string{message, string(c.file.Package()) + "." + message} {
		if s := c.shapes[protoreflect.FullName(name)]; s != nil {
			return s, nil
		}
	}
	return nil, fmt.Errorf("the schema does not define the message %q", message)
}

func protobufKind(f protoreflect.FieldDescriptor, types dialect.Types) string {
	if f.IsList() || f.IsMap() {
		return kindJSON
	}
	return singleKind(f, types)
}

// singleKind gives the kind of one value of a field.
func singleKind(f protoreflect.FieldDescriptor, types dialect.Types) string {
	switch kindIn(types, f) {
	case protoreflect.BoolKind:
		return kindBool
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		return kindInt32
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return sinks.DecimalKind(20, 0)
	case protoreflect.FloatKind, protoreflect.DoubleKind:
		return kindFloat
	case protoreflect.StringKind, protoreflect.EnumKind:
		return kindString
	case protoreflect.BytesKind:
		return kindBytes
	case protoreflect.MessageKind, protoreflect.GroupKind:
		return messageKind(f, types)
	default:
		return kindInt
	}
}

func messageKind(f protoreflect.FieldDescriptor, types dialect.Types) string {
	switch wellKnown(f.Message(), types) {
	case knownWrapper:
		return protobufKind(f.Message().Fields().Get(0), types)
	case knownConnectTime:
		return connectTimes[f.Message().FullName()].columnKind(types)
	case knownTimestamp:
		return sinks.KindMicros
	case knownDuration:
		return kindString
	case knownDate:
		return sinks.KindDate
	case knownDecimal:
		return decimalKind(f, types)
	default:
		return kindJSON
	}
}

// fieldOptions returns the options of a field with their extensions, which a registered descriptor
// has only as bytes.
func fieldOptions(f protoreflect.FieldDescriptor) protoreflect.Message {
	options, parsed := f.Options().ProtoReflect(), new(descriptorpb.FieldOptions)
	file, linked := f.ParentFile().(linker.File)
	if raw := options.GetUnknown(); linked && len(raw) > 0 {
		if (proto.UnmarshalOptions{Resolver: linker.ResolverFromFile(file)}).Unmarshal(raw, parsed) == nil {
			return parsed.ProtoReflect()
		}
	}
	return options
}

// decimalKind reads precision and scale from the option confluent.field_meta, where Kafka Connect
// puts them.
func decimalKind(f protoreflect.FieldDescriptor, types dialect.Types) string {
	kind := sinks.KindDecimal
	fieldOptions(f).Range(func(option protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		if option.FullName() != "confluent.field_meta" || option.Message() == nil || option.IsList() {
			return true
		}
		params := option.Message().Fields().ByName("params")
		if params == nil || !params.IsMap() || params.MapKey().Kind() != protoreflect.StringKind {
			return false
		}
		number := func(key string) (int, error) {
			return strconv.Atoi(v.Message().Get(params).Map().Get(protoreflect.ValueOfString(key).MapKey()).String())
		}
		stated, _ := number("precision")
		places, err := number("scale")
		if digits := dialect.DecimalDigits(types, stated); err == nil && digits > 0 && places >= 0 && places <= digits {
			kind = sinks.DecimalKind(digits, places)
		}
		return false
	})
	return kind
}

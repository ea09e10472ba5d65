package registry

import (
	"cmp"
	"errors"
	"fmt"

	"forebay/sinks/internal/dialect"
	"forebay/sinks/internal/provenance"
)

// Format is the language of a schema, as the registry names it.
type Format string

// The formats.
const (
	Avro     Format = "AVRO"
	Protobuf Format = "PROTOBUF"
	JSON     Format = "JSON"
)

// String returns the name for messages.
func (f Format) String() string {
	return cmp.Or(map[Format]string{Avro: "Avro", Protobuf: "Protobuf", JSON: "JSON Schema"}[f], string(f))
}

const (
	// maxDepth bounds the nesting of a decoded value.
	maxDepth = 100
	// valueBytes is the charge for one decoded value. mapBytes is the extra charge for a map. Both
	// approximate the sizes in memory.
	valueBytes, mapBytes = 48, 320
)

var (
	errEarlyEnd = errors.New("the data is truncated")
	errTooDeep  = fmt.Errorf("the data is nested more than %d levels deep", maxDepth)
)

// Host is the part of a mapping that a decoder needs.
type Host interface {
	// Pay is called before memory is taken. Its error ends the decoding.
	Pay(bytes int) error
	// JSON reads a document.
	JSON(text string) (any, error)
	// BigInt returns the value for a whole number that does not fit an int64.
	BigInt(digits string) any
}

// Namer is an optional part of a Host. It learns the names that decoded values do not show.
type Namer interface {
	// Name gives the full name of a record or message, if member is "". Otherwise it gives the
	// Avro type of that field, or the field that is set in that oneof. Its error ends the
	// decoding.
	Name(record map[string]any, member, name string) error
}

// UnknownFieldWatcher learns of the values that a [FieldReader] cannot read.
type UnknownFieldWatcher interface {
	// UnknownField is called for each field of a Protobuf message that the schema lacks. The decoder
	// skips such a field.
	UnknownField(message string, number int)
}

// Schema is a compiled schema.
type Schema struct {
	ID     int
	Format Format

	codec codec
	// text is the size of the sources, in bytes.
	text int
	// source is the text of the schema itself, as a registry has returned it.
	source    string
	encrypted bool
	confirmed *confirmedUses
	// guid is set if the schema was fetched by it.
	guid Ref
	// file is set if the schema comes from a file instead of a registry.
	file string
	// list is set if that file is a list of Avro types, and no message says what the list means.
	list *typeList
	// unions is nil unless the schema is Avro, and has a union other than an optional type.
	unions *unions
	// dialect is zero unless the schema is a result of [Schema.As].
	dialect  dialect.Dialect
	variants *variants
	// history is a pointer because released programs may compare schemas.
	*history
	avroHolder
}

// avroHolder gives the embedded field an unexported name. It holds nothing for another format.
type avroHolder = provenance.Holder[provenance.Avro]

func (s *Schema) ref() Ref { return cmp.Or(s.guid, Ref{ID: s.ID}) }

// misfit is the reason to refuse data that the schema cannot decode.
func (s *Schema) misfit(cause error) error {
	if s.file != "" {
		return fmt.Errorf("cannot decode %v data with the schema in %s: %w", s.Format, s.file, cause)
	}
	return fmt.Errorf("cannot decode %v data with schema ID %v: %w", s.Format, s.ref(), cause)
}

// codec is the part of a schema that depends on its format.
type codec interface {
	decode(payload string, host Host) (Decoded, error)
	// shape returns the shape of the named message, or of the default one for "".
	shape(message string) (*shape, error)
	// as returns the codec of a variant.
	as(v variant) codec
}

// Decoded is a decoded key or value.
type Decoded struct {
	// Value is nil, a bool, an int, a float64, a string, a result of [Host.BigInt], or a []any or
	// map[string]any of these.
	Value any
	// shape is nil if the value is not a record.
	shape *shape
	// avro and payload are set for Avro, so that a [Reader] can decode again.
	avro    *avroCodec
	payload string
}

// Decode reads the bytes after the schema id. An error is the reason to refuse the record. It
// quotes nothing of the record.
func (s *Schema) Decode(payload string, host Host) (Decoded, error) {
	d, err := s.codec.decode(payload, host)
	if err != nil {
		return d, s.misfit(err)
	}
	return d, nil
}

// compile compiles the last of the sources. The others are those that it refers to. avroMessage
// may name the type of the data.
func compile(sources []source, avroMessage string) (s *Schema, err error) {
	defer func() { // the parsers are libraries, and a schema comes from outside
		if p := recover(); p != nil {
			s, err = nil, fmt.Errorf("the parser failed: %v", p)
		}
	}()
	main := sources[len(sources)-1]
	s = &Schema{ID: main.ID, Format: cmp.Or(main.Type, Avro), confirmed: new(confirmedUses), variants: new(variants), history: new(history)}
	switch s.Format {
	case Avro:
		s.codec, err = compileAvro(sources, avroMessage, variant{})
	case Protobuf:
		s.codec, err = compileProtobuf(sources)
	case JSON:
		s.codec = newJSONCodec(sources, dialect.AllTypes)
	default:
		err = fmt.Errorf("unsupported schema type %.20q", string(s.Format))
	}
	if c, isAvro := s.codec.(*avroCodec); isAvro && err == nil {
		s.renames = c.outline().Aliases()
		s.unions = c.root.findUnions()
		s.avroHolder = provenance.Hold(&provenance.Avro{Text: c.text, IsUnion: c.root.kind == "union"})
	}
	return s, err
}

// fieldError names the innermost field in which decoding failed.
type fieldError struct {
	field string
	err   error
}

func (e *fieldError) Error() string { return fmt.Sprintf("field %q: %v", e.field, e.err) }
func (e *fieldError) Unwrap() error { return e.err }

func inField(name string, err error) error {
	if errors.As(err, new(*fieldError)) {
		return err
	}
	return &fieldError{name, err}
}

package sinks

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"forebay/internal/record"
)

// Registry is the table [registries.NAME]: a schema registry with Confluent's API.
type Registry struct {
	// URLs are servers of one registry. Each may have a path.
	URLs []string `toml:"urls"`
	// User and Password are for basic authentication. Token is a bearer token.
	User     string `toml:"user"`
	Password Secret `toml:"password"`
	Token    Secret `toml:"token"`
	// OAuth gets bearer tokens for client credentials.
	OAuth *OAuth `toml:"oauth,omitempty" since:"0.5"`
	// Headers go with every request.
	Headers map[string]Secret `toml:"headers,omitempty" since:"0.4"`
	// Context is the schema context of ids and subjects, such as ".shop".
	Context string `toml:"context,omitempty" since:"0.4"`
	// Timeout bounds one request.
	Timeout Duration   `toml:"timeout"`
	TLS     *ClientTLS `toml:"tls"`

	// Secrets reads a secret such as "password" or "headers.NAME" again from its file. It may be nil.
	Secrets interface {
		Reread(key string) (Secret, bool)
	} `toml:"-" json:"-"`
}

// SchemaColumns is the table [sinks.NAME.mapping.schema]. The fields of one version of a subject
// become the first columns of the mapping.
type SchemaColumns struct {
	Subject string `toml:"subject"`
	// Version is a number, so that all lanes, nodes and attempts have the same columns.
	Version int `toml:"version"`
	// Message names a message of a Protobuf schema, by default the first. For Avro, it names a
	// record of the union at the top.
	Message string `toml:"message"`
	// Exclude names the fields that do not become columns.
	Exclude []string `toml:"exclude"`
}

// SchemaText is the content of a schema file. Name is the name by which other files import it.
type SchemaText struct{ Name, Text string }

var decodingCall = regexp.MustCompile(`\b(avro|protobuf|jsonSchema|decode)\s*\(`)

// Decodes tells whether the mapping may need a schema registry.
func (m *Mapping) Decodes() bool {
	return m.Schema != nil || m.Unwrap != "" || m.Fields == FieldsRegistry ||
		decodingCall.MatchString(m.When) || decodingCall.MatchString(m.Each) || decodingCall.MatchString(m.Value) ||
		slices.ContainsFunc(m.Columns, func(c Column) bool { return decodingCall.MatchString(c.Value) })
}

// Kinds of column that only a schema gives. Their values are text.
const (
	// KindMillis and KindMicros are moments in RFC 3339, with this precision.
	KindMillis = "millis"
	KindMicros = "micros"
	// KindDate is a day, such as 2024-02-29.
	KindDate = "date"
	KindUUID = "uuid"
	// KindDecimal is an exact number of any size. See also [DecimalKind].
	KindDecimal = "decimal"
)

// Further kinds, which a column's "type" or Kafka Connect's schema gives. A kind with "[]" after
// it is a list of that kind.
const (
	// KindLocal is a date and time without a zone, and KindClock is a time of day.
	KindLocal    = "local"
	KindClock    = "clock"
	KindInterval = "interval"
	KindUint     = "uint64"
)

// DecimalKind returns the kind of an exact number with the given precision and scale.
func DecimalKind(digits, places int) string { return fmt.Sprintf("decimal(%d,%d)", digits, places) }

// ParseDecimalKind undoes [DecimalKind].
func ParseDecimalKind(kind string) (digits, places int, ok bool) {
	_, err := fmt.Sscanf(kind, "decimal(%d,%d)", &digits, &places)
	return digits, places, err == nil && !strings.HasSuffix(kind, "[]")
}

// Missing is an error of [Mapper.Map] that is not the record's fault. The mapper lacks something
// from outside the process, such as a schema. Such an error never refuses a record.
type Missing interface {
	error
	// Fetch gets what is missing, so that Map can be called again. Its error is temporary.
	Fetch(ctx context.Context) error
}

// Apply fills row through m, and fetches what m lacks for that. A nil m keeps the record as it is.
// refused is the reason to refuse the record. err ends the attempt, and says nothing about the
// record.
//
// Pass the context of Deliver, or one made from it. The records that m leaves out are counted
// through it.
func Apply(ctx context.Context, m Mapper, rec *Record, row *Row) (keep bool, refused, err error) {
	return apply(ctx, rec, func() (bool, error) { return Map(m, rec, row) })
}

func apply(ctx context.Context, rec *Record, try func() (bool, error)) (keep bool, refused, err error) {
	for {
		keep, refused = try()
		if refused == nil {
			if !keep {
				record.NoteLeftOut(ctx, rec)
			}
			return keep, nil, nil
		}
		missing, ok := errors.AsType[Missing](refused)
		if !ok {
			return false, refused, nil
		}
		if err := missing.Fetch(ctx); err != nil {
			return false, nil, fmt.Errorf("%s/%d offset %d waits: %w", rec.Topic, rec.Partition, rec.Offset, err)
		}
	}
}

type probeKey struct{}

// AsProbe marks the context of an Open that the intake waits for. Such an Open must not wait for
// anything but the destination.
func AsProbe(ctx context.Context) context.Context { return context.WithValue(ctx, probeKey{}, true) }

// IsProbe tells whether ctx comes from [AsProbe].
func IsProbe(ctx context.Context) bool { return ctx.Value(probeKey{}) != nil }

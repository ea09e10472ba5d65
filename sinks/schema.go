package sinks

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"forebay/internal/record"
	"forebay/internal/typed/colkind"
)

// Registry is the [registries.NAME] table, which configures a schema registry that implements
// Confluent's API.
type Registry struct {
	// URLs are the servers of the same registry. Each URL may include a path.
	URLs []string `toml:"urls"`
	// User and Password are used for basic authentication. Token is a bearer token.
	User     string `toml:"user"`
	Password Secret `toml:"password"`
	Token    Secret `toml:"token"`
	// OAuth obtains bearer tokens with the client credentials grant.
	OAuth *OAuth `toml:"oauth,omitempty" since:"0.5"`
	// Headers are sent with every request.
	Headers map[string]Secret `toml:"headers,omitempty" since:"0.4"`
	// Context is the schema context in which IDs and subjects are resolved, such as ".shop".
	Context string `toml:"context,omitempty" since:"0.4"`
	// Timeout is the time limit for a single request.
	Timeout Duration   `toml:"timeout"`
	TLS     *ClientTLS `toml:"tls"`

	// Secrets reloads a secret, such as "password" or "headers.NAME", from its file. It may be nil.
	Secrets interface {
		Reread(key string) (Secret, bool)
	} `toml:"-" json:"-"`
	// Pool lets the mappings of a node share one schema cache and one rate limit for this registry. The
	// configuration package sets it. If it is nil, each mapping has its own.
	Pool *RegistryPool `toml:"-" json:"-"`
}

// SchemaColumns is the [sinks.NAME.mapping.schema] table. The fields of one version of a subject
// become the first columns of the mapping.
type SchemaColumns struct {
	Subject string `toml:"subject"`
	// Version is a fixed number, so that all lanes, nodes and attempts use the same columns.
	Version int `toml:"version"`
	// Message selects a message of a Protobuf schema, and defaults to the first message. For Avro,
	// it selects a record of the top-level union.
	Message string `toml:"message"`
	// Exclude lists the fields that do not become columns.
	Exclude []string `toml:"exclude"`
}

// SchemaText is the content of a schema file. Name is the name under which other files import the
// file.
type SchemaText struct{ Name, Text string }

var decodingCall = regexp.MustCompile(`\b(avro|protobuf|jsonSchema|decode)\s*\(`)

// Decodes reports whether the mapping may require a schema registry.
func (m *Mapping) Decodes() bool {
	return m.Schema != nil || m.Unwrap != "" || m.Fields == FieldsRegistry ||
		decodingCall.MatchString(m.When) || decodingCall.MatchString(m.Each) || decodingCall.MatchString(m.Value) ||
		slices.ContainsFunc(slices.Concat(m.Columns, m.Convert), func(c Column) bool { return decodingCall.MatchString(c.Value) })
}

// These are the column kinds that only a schema provides. Their values are represented as text.
const (
	// KindMillis and KindMicros are RFC 3339 timestamps with millisecond and microsecond precision.
	KindMillis = "millis"
	KindMicros = "micros"
	// KindDate is a calendar date, such as 2024-02-29.
	KindDate = "date"
	KindUUID = "uuid"
	// KindDecimal is an exact number of any size. See also [DecimalKind].
	KindDecimal = "decimal"
)

// These additional kinds come from a column's "type" key or from a Kafka Connect schema. A kind
// followed by "[]" is a list of that kind.
const (
	// KindLocal is a date and time without a time zone, and KindClock is a time of day.
	KindLocal    = "local"
	KindClock    = "clock"
	KindInterval = "interval"
	KindUint     = "uint64"
)

// DecimalKind returns the kind of an exact number with the given precision and scale.
func DecimalKind(digits, places int) string { return colkind.DecimalOf(digits, places) }

// ParseDecimalKind is the inverse of [DecimalKind].
func ParseDecimalKind(kind string) (digits, places int, ok bool) {
	return colkind.DigitsOf(kind)
}

// Missing is an error from [Mapper.Map] that is not caused by the record. It means that the mapper
// needs something from outside the process, such as a schema. A sink must never refuse a record
// because of a Missing error.
type Missing interface {
	error
	// Fetch retrieves the missing data, after which Map can be called again. Errors from Fetch are
	// temporary.
	Fetch(ctx context.Context) error
}

// Apply fills row by calling m, and fetches any data that m is missing, such as a schema. If m is
// nil, the row contains the record unchanged.
//
// The sink writes the row only if keep is true. If refused is not nil, it is the reason to refuse
// the record. If err is not nil, the attempt must fail; err does not indicate a problem with the
// record.
//
// Pass the context that Deliver received, or one derived from it, because the records that m
// filters out are counted through that context.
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
			return false, nil, fmt.Errorf("cannot map %s/%d offset %d yet: %w", rec.Topic, rec.Partition, rec.Offset, err)
		}
	}
}

type probeKey struct{}

// AsProbe marks the context of an Open call that ingestion is waiting for. Such a call must not
// wait for anything other than the destination.
func AsProbe(ctx context.Context) context.Context { return context.WithValue(ctx, probeKey{}, true) }

// IsProbe reports whether ctx was marked by [AsProbe].
func IsProbe(ctx context.Context) bool { return ctx.Value(probeKey{}) != nil }

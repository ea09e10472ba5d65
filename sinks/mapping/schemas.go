package mapping

import (
	"fmt"
	"slices"

	"forebay/internal/notice"
	"forebay/sinks"
	"forebay/sinks/mapping/internal/guard"
	"forebay/sinks/mapping/internal/reason"
	"forebay/sinks/mapping/internal/schemaset"
	"forebay/sinks/registry"
)

// maxDecodings limits the distinct keys, values and headers that are decoded for one record, so
// that all their schemas fit in a client's cache together.
const maxDecodings = 8

// RegistriesOf returns the settings of the registries as a mapping uses them. If the subject of
// Config.Schema names a context, that context applies to the mapping's own registry.
func RegistriesOf(c *Config) map[string]sinks.Registry { return schemaset.RegistriesOf(c) }

func (r *evaluation) schemaFunctions() []function {
	fs := []function{
		fn("schemaID", r.schemaID, new(func(any) any)),
		fn("typeName", r.decodedName, new(func(any) any), new(func(any, string) any)),
		fn(guard.PartName, withPart, new(func(any, string) any)),
	}
	for name, format := range schemaset.Decoders() {
		fs = append(fs, fn(name, func(a ...any) (any, error) { return r.decodeCall(name, format, a) },
			new(func(any) any), new(func(any, string) any)))
	}
	return fs
}

func (r *evaluation) decodeCall(name string, format registry.Format, a []any) (any, error) {
	if a[0] == nil {
		return nil, nil
	}
	data, err := r.asEncoded(name, a[0])
	if err != nil {
		return nil, err
	}
	from := ""
	if len(a) == 2 {
		from = a[1].(string)
	}
	d, err := r.decode(data, from, format)
	if err != nil {
		return nil, fmt.Errorf("%s(…): %w", name, err)
	}
	return d.Value, nil
}

// decoding is a key or value that was decoded for the current record.
type decoding struct {
	framed framed
	from   string
	part   part
	schema *registry.Schema
	registry.Decoded
}

// decode decodes data with a schema from the named registry. If the schema is not cached, it sets
// r.missing. That takes precedence over any result or error of the expression.
func (r *evaluation) decode(e encoded, from string, want registry.Format) (none registry.Decoded, err error) {
	f, err := r.frame(e)
	d := decoding{framed: f, from: from, part: e.part}
	done := slices.IndexFunc(r.decodings, func(d decoding) bool { return d.from == from && d.framed == f })
	switch {
	case err != nil:
		return none, err
	case done >= 0:
		d = r.decodings[done]
	case len(r.decodings) == maxDecodings:
		return none, errDecodings
	default:
		if d.schema, err = r.schema(from, f.ref, e.part == keyPart); err != nil {
			return none, err
		}
	}
	if want != "" && d.schema.Format != want {
		return none, fmt.Errorf("schema ID %v is %v, not %v", f.ref, d.schema.Format, want)
	}
	if done < 0 {
		if r.hidden != nil && e.data == view(r.rec.Value) { // the paths apply only to the value
			if err := r.checkHidden(d.schema, f.indexes+f.payload, false); err != nil {
				return none, err
			}
		}
		if d.Decoded, err = f.decode(d.schema, r.host()); err != nil {
			return none, err
		}
		r.decodings = append(r.decodings, d)
		if err := r.noteDecoded(&d, e); err != nil {
			return none, err
		}
	}
	return d.Decoded, nil
}

func (r *evaluation) schema(from string, id registry.Ref, isKey bool) (*registry.Schema, error) {
	if r.schemas.Refuses(id) {
		return nil, fmt.Errorf("schema ID %v is listed in mapping.refuseIDs", id)
	}
	client, err := r.schemas.Client(from)
	if err != nil {
		r.missing = schemaset.Unresolvable(fmt.Errorf("the mapping refers to the registry %s: %w", reason.Quote(from), err))
		return nil, r.missing
	}
	schema, fetch := client.For(id, r.rec.SourceTopic(), isKey)
	if schema == nil {
		r.missing = schemaset.Unfetched(id, fetch)
		return nil, r.missing
	}
	r.noticeUnions(schema, isKey)
	r.noticeMisreads(schema, id)
	return r.schemas.Variant(schema, isKey), nil
}

// noticeMisreads warns if a schema's records are probably stored differently from what their producer means.
func (r *evaluation) noticeMisreads(schema *registry.Schema, id registry.Ref) {
	_, renamed, isEncrypted := schema.Doubts(false)
	if isEncrypted {
		r.warn(notice.EncryptedFields, notice.Subject{}, func() (message, next string) {
			return fmt.Sprintf("schema ID %v has an encryption rule, which Forebay does not apply, so encrypted fields are stored as ciphertext, "+
					"and records that are encrypted as a whole cannot be decoded", id),
				"Deliver from a topic that has the decrypted records, unless the destination should store the ciphertext"
		})
	}
	if renamed != "" && !r.schemas.ChoosesMatching() {
		r.warn(notice.DoubtfulRename, notice.Subject{}, func() (message, next string) {
			return renamed + " have the same Protobuf number in different versions, so they share their column and their transforms, " +
					"but the schema seems to come from Kafka Connect, which numbers fields by position",
				`Set mapping.matchFields = "name" if they are different fields, or "history" if the field was renamed`
		})
	}
}

// host is the [registry.Host] of an evaluation.
type host struct{ run *evaluation }

func (h host) Pay(bytes int) error           { return h.run.account.PayBytes(bytes) }
func (h host) JSON(text string) (any, error) { return h.run.json(text) }
func (host) BigInt(digits string) any        { return bigInt(digits) }

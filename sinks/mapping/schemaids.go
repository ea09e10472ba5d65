package mapping

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"forebay/sinks/mapping/internal/budget"
	"forebay/sinks/registry"
)

// part identifies the part of the record that some encoded data comes from. Its value is the name
// of the header that may hold the data's schema ID, or "" if the origin is unknown.
type part string

const (
	keyPart   part = registry.KeyHeader
	valuePart part = registry.ValueHeader
)

// encoded is a key, a value or other data to decode.
type encoded struct {
	data string
	part part
}

func withPart(a ...any) (any, error) {
	if data, ok := a[0].(string); ok {
		return encoded{data, part(a[1].(string))}, nil
	}
	return a[0], nil
}

// asEncoded is asText for the argument of a function that decodes.
func (r *evaluation) asEncoded(name string, v any) (encoded, error) {
	if e, ok := v.(encoded); ok {
		return e, r.account.PayWork(len(e.data) / budget.ReadUnit)
	}
	data, err := r.asText(name, v)
	return encoded{data: data}, err
}

// framed is encoded data that has been split into its schema reference and its payload.
type framed struct {
	ref registry.Ref
	// bare is true if ref and indexes come from a header.
	bare             bool
	indexes, payload string
}

// frame finds the schema ID. A header takes precedence, because data without a prefix can look as
// if it had one.
func (r *evaluation) frame(e encoded) (f framed, err error) {
	if err := r.account.PayWork(len(r.rec.Headers)); err != nil {
		return f, err
	}
	if e.part == "" {
		isKey := r.rec.Key != nil && e.data == string(r.rec.Key)
		isValue := r.rec.Value != nil && e.data == string(r.rec.Value)
		switch {
		case isKey && isValue && !bytes.Equal(r.idHeader(keyPart), r.idHeader(valuePart)):
			return f, errors.New("the key and the value are identical, but their headers specify different schemas: pass the variable key or value directly")
		case isValue:
			e.part = valuePart
		case isKey:
			e.part = keyPart
		}
	}
	header := r.idHeader(e.part)
	if header == nil {
		f.ref.ID, f.payload, err = registry.Split(e.data)
		return f, err
	}
	if f.ref, f.indexes, err = registry.SplitHeader(header); err != nil {
		return f, fmt.Errorf("the header %s %w", e.part, err)
	}
	f.bare = true
	f.payload = e.data
	return f, nil
}

// idHeader returns the last header for a part, or nil. Confluent's deserializer for Java also uses
// the last one.
func (r *evaluation) idHeader(p part) []byte {
	for _, h := range slices.Backward(r.rec.Headers) {
		if p != "" && string(h.Key) == string(p) {
			return h.Value
		}
	}
	return nil
}

func (f *framed) decode(s *registry.Schema, h registry.Host) (registry.Decoded, error) {
	if f.bare {
		return s.DecodeBare(f.indexes, f.payload, h)
	}
	return s.Decode(f.payload, h)
}

// schemaID implements schemaID(…). It needs no registry.
func (r *evaluation) schemaID(a ...any) (id any, err error) {
	if a[0] == nil {
		return nil, nil
	}
	e, err := r.asEncoded("schemaID", a[0])
	if err != nil {
		return nil, err
	}
	switch f, malformed := r.frame(e); {
	case errors.Is(malformed, ErrBudget):
		return nil, malformed
	case malformed == nil && f.ref.ByGUID:
		id = f.ref.String()
	case malformed == nil:
		id = f.ref.ID
	}
	return id, nil
}

package connect

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// kind is the type of a value, as far as the transforms distinguish it.
type kind int

const (
	unknownKind kind = iota
	textKind
	integerKind
	floatKind
	decimalKind
	boolKind
	bytesKind
	timestampKind
	dateKind
	clockKind
	structKind
	// collectionKind is a list or a map.
	collectionKind
)

func (k kind) isTime() bool { return k == timestampKind || k == dateKind || k == clockKind }

func (k kind) isNumber() bool { return k == integerKind || k == floatKind || k == decimalKind }

// shape describes a value as Connect sees it. Its methods accept nil.
type shape struct {
	name string
	kind kind
	// isNarrow is true for an integer or a float of at most 32 bits.
	isNarrow bool
	// isDebeziums is true for a time or a document that only Debezium's own connector decodes.
	isDebeziums bool
	// hasDefault is true for an optional field whose schema has a default.
	hasDefault bool
	parts      []*shape
}

func (s *shape) part(name string) *shape {
	if s == nil {
		return nil
	}
	if i := slices.IndexFunc(s.parts, func(p *shape) bool { return p.name == name }); i >= 0 {
		return s.parts[i]
	}
	return nil
}

func (s *shape) at(path []string) *shape {
	for _, name := range path {
		s = s.part(name)
	}
	return s
}

func (s *shape) is(k kind) bool { return s != nil && s.kind == k }

func (s *shape) isEnvelope() bool {
	return s.part("op") != nil && s.part("source") != nil && (s.part("after") != nil || s.part("before") != nil)
}

// contains reports whether the value or one of its parts, at any depth, satisfies a condition.
func (s *shape) contains(is func(*shape) bool) bool {
	return s != nil && (is(s) || slices.ContainsFunc(s.parts, func(p *shape) bool { return p.contains(is) }))
}

// merged adds the parts of an older value.
func (s *shape) merged(older *shape) *shape {
	switch {
	case s == nil || (s.kind == unknownKind && older != nil):
		return older
	case older == nil:
		return s
	case s.kind == integerKind && older.kind == floatKind:
		s.kind = floatKind
	}
	for _, p := range older.parts {
		if i := slices.IndexFunc(s.parts, func(own *shape) bool { return own.name == p.name }); i >= 0 {
			s.parts[i] = s.parts[i].merged(p)
		} else {
			s.parts = append(s.parts, p)
		}
	}
	return s
}

// shapeOfJSON returns nil for invalid JSON.
func shapeOfJSON(name string, document []byte) *shape {
	document = bytes.TrimSpace(document)
	if !json.Valid(document) {
		return nil
	}
	s := &shape{name: name}
	switch first := document[0]; {
	case first == '{':
		s.kind = structKind
		var fields map[string]json.RawMessage
		_ = json.Unmarshal(document, &fields) // it is valid
		for _, name := range slices.Sorted(maps.Keys(fields)) {
			s.parts = append(s.parts, shapeOfJSON(name, fields[name]))
		}
	case first == '[':
		s.kind = collectionKind
	case first == '"':
		s.kind = textKind
	case first == 't' || first == 'f':
		s.kind = boolKind
	case first == 'n':
	case strings.ContainsAny(string(document), ".eE"):
		s.kind = floatKind
	default:
		s.kind = integerKind
	}
	return s
}

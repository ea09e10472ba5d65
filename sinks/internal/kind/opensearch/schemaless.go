package opensearch

import (
	"bytes"
	"encoding/base64"
	"slices"

	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks"
	"forebay/sinks/internal/envelope"
)

// schemaless reads the values of events without schemas by the mapping of their index.
type schemaless struct {
	// mappingOf returns nil if it does not know. It is nil itself in a preview.
	mappingOf func(index string) *indexMapping
	// untyped may be nil.
	untyped *untypedFields
	key     []string
	// index is that of the current row. mapping is that of mapped.
	index, mapped string
	mapping       *indexMapping
	scanner       jsonscan.Scanner
}

// use sets where the mappings come from.
func (s *schemaless) use(mappingOf func(index string) *indexMapping) {
	s.mappingOf = mappingOf
	s.mapped = ""
}

func (s *schemaless) beginRow(index string, row *sinks.Row) {
	s.index = index
	if s.untyped != nil {
		s.untyped.noteSchemas(row)
	}
}

func (s *schemaless) read(name []byte, v typed.Value) (typed.Value, error) {
	if s.mappingOf == nil || v.Base64 { // a schema has said that these are bytes
		return v, nil
	}
	if s.mapped != s.index {
		s.mapping = s.mappingOf(s.index)
		s.mapped = s.index
	}
	switch {
	case s.mapping == nil:
		return v, nil
	case v.Class == typed.JSON && v.Bytes[0] == '[':
		return s.readList(name, v)
	}
	return s.readOne(name, v)
}

func (s *schemaless) readOne(name []byte, v typed.Value) (typed.Value, error) {
	if s.untyped != nil && looksEncoded(&v) && !slices.Contains(s.key, string(name)) {
		s.untyped.noteEncoded(s.index, name, s.mapping.mayHaveGuessed(string(name)))
	}
	return s.mapping.Properties[string(name)].read(v)
}

// readList keeps the spelling of a list whose elements need no reading.
func (s *schemaless) readList(name []byte, list typed.Value) (typed.Value, error) {
	s.scanner.Reset()
	elements, err := s.scanner.List(nil, list.Bytes)
	if err != nil {
		return list, err
	}
	changed := false
	for i, element := range elements {
		if elements[i], err = s.readOne(name, element); err != nil {
			return list, err
		}
		changed = changed || elements[i].Class != element.Class
	}
	if !changed {
		return list, nil
	}
	text := []byte{'['}
	for i := range elements {
		text = append(envelope.AppendJSON(text, &elements[i]), ',')
	}
	text[len(text)-1] = ']'
	list.Bytes = text
	return list, nil
}

// looksEncoded tells whether a value may well be one of Connect's times or decimals.
func looksEncoded(v *typed.Value) bool {
	const maxDecimal = 24 // characters, for 38 digits
	if v.Class == typed.Int {
		unit := typed.LikelyUnit(v.Int)
		return unit != "" && unit != typed.Seconds
	}
	if v.Class != typed.Text || len(v.Bytes) == 0 || len(v.Bytes)%4 != 0 || len(v.Bytes) > maxDecimal {
		return false
	}
	var room [maxDecimal]byte
	_, err := base64.StdEncoding.Decode(room[:], v.Bytes)
	isWord := len(bytes.TrimLeft(v.Bytes[1:], "abcdefghijklmnopqrstuvwxyz")) == 0
	return err == nil && !isWord && !typed.IsNumeral(v.Bytes)
}

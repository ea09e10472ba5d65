package registry

import (
	"cmp"

	"forebay/internal/typed"
	"forebay/sinks/internal/dialect"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/registry/internal/jsonwalk"
)

// maxRecordParts bounds the nested parts of all fields of one record type together.
const maxRecordParts = 50_000

// describe returns the types of a record's fields at every depth, or nil. A field whose type is too
// large has the kind "json".
func (s *Schema) describe(record *shape) *typed.Schema {
	if record == nil || record.level == nil {
		return nil
	}
	if known := record.described.Load(); known != nil {
		return known
	}
	top := record.level(s.describer())
	whole, left := typed.Shape{Kind: typed.KindStruct}, maxRecordParts
	decoders := map[string]*envelope.Schema{}
	for _, p := range top.parts {
		allowed := max(1, min(maxShapeParts, left))
		room := allowed
		field := p.shape([]string{top.id}, &room)
		if room < 0 {
			field.Kind, field.Parts = kindJSON, nil
		}
		if _, isOpen := s.codec.(*jsonCodec); isOpen {
			decoders[p.name] = p.decoder(&field)
		} else {
			markClosed(&field)
		}
		whole.Parts, left = append(whole.Parts, field), left-(allowed-room)
	}
	record.decoders.Store(&decoders) // a reader finds them once it has the description
	record.described.CompareAndSwap(nil, typed.NewSchema(whole))
	return record.described.Load()
}

func (s *Schema) describer() describer {
	d := describer{logical: true, dialect: s.dialect}
	if !s.dialect.ByName {
		d.renames = s.renames
	}
	return d
}

func markClosed(shape *typed.Shape) {
	shape.Closed = true
	for i := range shape.Parts {
		markClosed(&shape.Parts[i])
	}
}

// Describe returns the types of the fields of a value that this schema has decoded. It returns nil
// if the value is no record.
func (s *Schema) Describe(d Decoded) *typed.Schema {
	if c, isJSON := s.codec.(*jsonCodec); isJSON {
		return s.describe(c.root())
	}
	return s.describe(d.shape)
}

// jsonLevel describes the top level of a JSON Schema.
func (s *shape) jsonLevel() level {
	l := level{kind: typed.KindStruct}
	for _, f := range s.fields {
		p := part{open: f.open}
		if meaning := s.meanings[f.name]; meaning != nil {
			p.open = func() level { return levelOf(meaning) }
		}
		p.name = f.name
		l.parts = append(l.parts, p)
	}
	return l
}

// decoder returns the schema that decodes what Kafka Connect has encoded within a part of a JSON Schema, or nil.
func (p part) decoder(described *typed.Shape) *envelope.Schema {
	l := p.open()
	if len(described.Parts) == 0 || len(described.Parts) != len(l.parts) {
		return l.meaning
	}
	parts := make([]*envelope.Schema, len(described.Parts))
	for i := range parts {
		parts[i] = l.parts[i].decoder(&described.Parts[i])
	}
	return envelope.Around(described, parts)
}

// connectMeaning returns the logical type of a property that Kafka Connect's converter has described,
// or nil. The converter writes times as bare numbers, and decimals and bytes as base64.
func (w jsonWalk) connectMeaning(parts []jsonwalk.Part) *envelope.Schema {
	for _, part := range parts {
		nodes, _ := w.Flatten(part)
		for _, n := range nodes {
			s := &envelope.Schema{Type: cmp.Or(n.ConnectType, "string"), Name: n.Title, Parameters: n.ConnectParameters}
			hasConnectType := n.ConnectType == "bytes" || (n.ConnectType != "" && w.types != dialect.AllTypes)
			if (hasConnectType || envelope.IsLogicalType(n.Title, w.types)) && envelope.PrepareFor(s, w.types) == nil && s.IsScalar() {
				return s
			}
		}
	}
	return nil
}

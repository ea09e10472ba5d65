package registry

import (
	"sync"

	"forebay/sinks"
	"forebay/sinks/internal/dialect"
)

// As returns a schema for the same data, which decodes it as a mapping's settings logicalTypes, unions
// and matchFields require. It is for Forebay's own packages.
func (s *Schema) As(m *sinks.Mapping, isKey bool) *Schema {
	v := variant{Dialect: dialect.Of(m)}
	if v == (variant{}) {
		return s
	}
	// A setting that changes nothing in this schema needs no second copy of it.
	if hasOneofs := s.Format == Protobuf && v.Unions == dialect.ConnectUnions; s.unions == nil && !hasOneofs {
		v.Unions = dialect.PlainUnions
	}
	v.ByName = v.ByName && len(s.renames) > 0
	v.isKey = isKey && v.Unions == dialect.TaggedUnions
	if v == (variant{}) {
		return s
	}
	return s.variants.of(s, v)
}

// variant is one way to decode the data of a schema.
type variant struct {
	dialect.Dialect
	isKey bool
}

// variants has the results of [Schema.As]. Each is compiled separately, so that the decoders and the
// descriptions of types agree, and so that the default decoding does not have to consult any setting.
type variants struct {
	mu    sync.RWMutex
	built map[variant]*Schema
}

func (all *variants) of(s *Schema, v variant) *Schema {
	all.mu.RLock()
	built := all.built[v]
	all.mu.RUnlock()
	if built != nil {
		return built
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.built == nil {
		all.built = map[variant]*Schema{}
	}
	if all.built[v] == nil {
		built = new(*s)
		built.dialect, built.codec = v.Dialect, s.codec.as(v)
		all.built[v] = built
	}
	return all.built[v]
}

func (c *avroCodec) as(v variant) codec {
	built, _ := compileAvro(c.sources, c.message, v) // the same sources have compiled before
	return built
}

func (c *protobufCodec) as(v variant) codec {
	built := new(*c)
	built.dialect = v.Dialect
	built.prepare()
	return built
}

func (c *jsonCodec) as(v variant) codec { return newJSONCodec(c.sources, v.Types) }

// Package decoding reads the contents of records for people. It decodes keys and values as JSON,
// compares keys with what someone has typed, and evaluates the expression of a search.
//
// It decodes a topic with the same registry or schema files as the sinks that receive the topic, but
// applies none of their transforms. Its results therefore contain the original values, and the
// caller must restrict them like the records themselves.
//
// A [Catalog] is safe for concurrent use. Everything that it creates is for one goroutine.
package decoding

import (
	"cmp"
	"errors"
	"maps"
	"reflect"
	"slices"
	"sync"

	"forebay/gateway/internal/config"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/registry"
)

// Catalog knows where the schemas of each topic come from, according to one configuration.
type Catalog struct {
	sinks      map[string]*config.Sink
	registries map[string]sinks.Registry

	mu      sync.Mutex
	byTopic map[string]*source
	sources map[sourceID]*source
	lookups map[string]*lookups // by the name of the registry
}

// NewCatalog performs no I/O.
func NewCatalog(all map[string]*config.Sink, registries map[string]sinks.Registry) *Catalog {
	return &Catalog{
		sinks: all, registries: registries,
		byTopic: map[string]*source{}, sources: map[sourceID]*source{}, lookups: map[string]*lookups{},
	}
}

// IsFor reports whether the catalog was created for these settings.
func (c *Catalog) IsFor(all map[string]*config.Sink, registries map[string]sinks.Registry) bool {
	return maps.Equal(c.sinks, all) && reflect.DeepEqual(c.registries, registries)
}

// sourceID lets topics that are decoded in the same way share a source.
type sourceID struct {
	// mapping is nil if no sink decodes the topic.
	mapping *sinks.Mapping
	// registry is "" if none is configured, or if it is unknown which one applies.
	registry string
}

// source provides the schemas of a topic. It does not change after it has been created.
type source struct {
	sourceID
	registries map[string]sinks.Registry
	// client is nil if there is no registry.
	client  *registry.Client
	lookups *lookups
	// keyFile and valueFile are nil unless the mapping has that schema file.
	keyFile, valueFile *registry.Schema
}

func (c *Catalog) sourceOf(rec *record.Record) *source {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.byTopic[rec.Topic]; s != nil {
		return s
	}
	id := c.choose(rec)
	if c.sources[id] == nil {
		c.sources[id] = c.newSource(id)
	}
	c.byTopic[rec.Topic] = c.sources[id]
	return c.sources[id]
}

// choose never tries one registry after another, because each has its own schema IDs, and the wrong
// schema may decode a record without an error.
func (c *Catalog) choose(rec *record.Record) (id sourceID) {
	for _, m := range c.decodingMappings(rec.Topic) {
		id.mapping = cmp.Or(id.mapping, m)
		id.registry = cmp.Or(id.registry, m.Registry)
	}
	for name := range c.registries {
		if len(c.registries) == 1 || name == rec.Receiver() {
			id.registry = cmp.Or(id.registry, name)
		}
	}
	return id
}

// decodingMappings lists the mappings that decode a topic. A sink that selects its topics comes
// before a sink that receives all of them, because the latter may filter the topic out.
func (c *Catalog) decodingMappings(topic string) []*sinks.Mapping {
	var ofSome, ofAll []*sinks.Mapping
	for _, name := range slices.Sorted(maps.Keys(c.sinks)) {
		m := c.sinks[name].Mapping
		if m == nil || (!m.Decodes() && !m.HasEvents()) {
			continue
		}
		if receives := record.SelectTopics(c.sinks[name].Selectors()); receives == nil {
			ofAll = append(ofAll, m)
		} else if receives(topic) {
			ofSome = append(ofSome, m)
		}
	}
	return append(ofSome, ofAll...)
}

func (c *Catalog) newSource(id sourceID) *source {
	if c.lookups[id.registry] == nil {
		c.lookups[id.registry] = new(lookups)
	}
	s := &source{sourceID: id, registries: c.registries, lookups: c.lookups[id.registry]}
	m := cmp.Or(id.mapping, new(sinks.Mapping))
	if len(m.Registries) > 0 {
		s.registries = mapping.RegistriesOf(m)
	}
	if settings, isConfigured := s.registries[id.registry]; isConfigured {
		s.client = registry.New(id.registry, settings)
	}
	// A configuration is rejected unless its schema files compile.
	if m.SchemaFile != "" {
		s.valueFile, _ = registry.CompileFile(mapping.FileFormat(m), m.SchemaTexts, m.Message)
	}
	if m.KeySchemaFile != "" {
		s.keyFile, _ = registry.CompileFile(mapping.FileFormat(m), m.KeySchemaTexts, m.KeyMessage)
	}
	return s
}

// errNoClient explains why a source has no registry.
func (s *source) errNoClient() error {
	if len(s.registries) == 0 {
		return errors.New("it begins like a record with a schema ID, but no schema registry is configured: add [registries.NAME] with its urls")
	}
	return errors.New("several schema registries are configured, and no sink of this topic selects one with mapping.registry")
}

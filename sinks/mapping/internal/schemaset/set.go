// Package schemaset holds the sources of the schemas that one mapping decodes with: its registry
// clients and its schema files. It checks their settings, and performs no I/O except in
// [Missing.Fetch]. A [Set] is safe for concurrent use, so a mapping shares it with its clones.
package schemaset

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/internal/dialect"
	"forebay/sinks/registry"
)

// Set contains the registries and the schema files of a mapping.
type Set struct {
	clients map[string]*registry.Client
	// defaultRegistry serves the calls that do not name a registry. It is "" if there are several
	// registries and the mapping selects none of them.
	defaultRegistry string
	refused         []idRange
	refusedGUIDs    []registry.Ref
	// settings are those of the mapping that the set was created for.
	settings sinks.Mapping

	// Value and Key are the schemas that were compiled from files. Either may be nil.
	Value, Key *registry.Schema
	// ReadsType is true if an expression or a table's name depends on the type of the record.
	ReadsType atomic.Bool
}

type idRange struct{ first, last int }

// RegistriesOf returns the settings of the registries as a mapping uses them. If the subject of
// the pinned schema names a context, that context applies to the mapping's own registry.
func RegistriesOf(c *sinks.Mapping) map[string]sinks.Registry {
	all := maps.Clone(c.Registries)
	for name, settings := range all {
		if c.Schema != nil && (name == c.Registry || len(all) == 1) {
			settings.Context = cmp.Or(registry.ContextOf(c.Schema.Subject), settings.Context)
			all[name] = settings
		}
	}
	return all
}

// New creates the clients and compiles the schema files. It returns a usable Set even if the
// settings are invalid, so that the caller can also report the errors in the expressions.
func New(c *sinks.Mapping) (*Set, error) {
	s := &Set{clients: map[string]*registry.Client{}, defaultRegistry: c.Registry, settings: *c}
	for name, settings := range RegistriesOf(c) {
		s.clients[name] = registry.New(name, settings)
		if c.Fields == sinks.FieldsRegistry && c.DecodesFields() && !s.Dialect().ByName {
			s.clients[name].FollowRenames()
		}
		if c.Registry == "" && len(c.Registries) == 1 {
			s.defaultRegistry = name
		}
	}
	var errs []error
	bad := func(key string, err error) { errs = append(errs, &sinks.SettingError{Key: key, Err: err}) }
	switch _, err := s.Client(""); {
	case c.Registry != "" && !c.Decodes():
		bad("registry", errors.New("has no effect, because the mapping does not decode anything"))
	case c.Registry != "" && err != nil:
		bad("registry", err)
	case c.Schema != nil && err != nil:
		bad("schema", err)
	case c.Fields == sinks.FieldsRegistry && err != nil:
		bad("fields", err)
	}
	s.compileFiles(c, bad)
	for i, text := range c.RefuseIDs {
		if guid, ok := registry.ParseGUID(text); ok {
			s.refusedGUIDs = append(s.refusedGUIDs, guid)
			continue
		}
		ids, ok := parseIDRange(text)
		if !ok {
			bad(fmt.Sprintf("refuseIDs[%d]", i), fmt.Errorf(`must be a schema ID, a range of IDs or a GUID, such as "77", "100-199" or "5000-", not %q`, text))
		}
		s.refused = append(s.refused, ids)
	}
	if c.Schema != nil && c.Schema.Subject == "" {
		bad("schema.subject", fmt.Errorf(`%w, such as "orders-value"`, setting.ErrRequired))
	}
	if c.Schema != nil && c.Schema.Version < 1 {
		bad("schema.version", fmt.Errorf("%w, such as 1: the registry lists the version numbers at /subjects/SUBJECT/versions", setting.ErrRequired))
	}
	return s, errors.Join(errs...)
}

func parseIDRange(text string) (r idRange, ok bool) {
	first, last, isRange := strings.Cut(text, "-")
	switch {
	case !isRange:
		last = first
	case last == "":
		last = strconv.Itoa(math.MaxInt32)
	}
	var firstErr, lastErr error
	r.first, firstErr = strconv.Atoi(first)
	r.last, lastErr = strconv.Atoi(last)
	return r, firstErr == nil && lastErr == nil && r.first <= r.last
}

// Client returns the client of the named registry, or that of the default registry if name is "".
func (s *Set) Client(name string) (*registry.Client, error) {
	if name == "" {
		name = s.defaultRegistry
	}
	if c := s.clients[name]; c != nil {
		return c, nil
	}
	names := strings.Join(slices.Sorted(maps.Keys(s.clients)), ", ")
	switch {
	case len(s.clients) == 0:
		return nil, errors.New("no schema registry is available: add [registries.NAME] with its urls. Only a sink's mapping can use a registry")
	case name == "":
		return nil, fmt.Errorf("several schema registries are configured: set mapping.registry to one of %s", names)
	}
	return nil, fmt.Errorf("unknown schema registry: the configuration file defines %s", names)
}

// HasRegistry reports whether at least one schema registry is configured.
func (s *Set) HasRegistry() bool { return len(s.clients) > 0 }

// Refuses reports whether refuseIDs lists a schema.
func (s *Set) Refuses(id registry.Ref) bool {
	if id.ByGUID {
		return slices.Contains(s.refusedGUIDs, id)
	}
	return slices.ContainsFunc(s.refused, func(ids idRange) bool { return ids.first <= id.ID && id.ID <= ids.last })
}

// Variant returns the schema that decodes a key or a value in the mapping's dialect.
func (s *Set) Variant(schema *registry.Schema, isKey bool) *registry.Schema {
	return schema.As(&s.settings, isKey)
}

// Dialect returns the mapping's dialect.
func (s *Set) Dialect() dialect.Dialect { return dialect.Of(&s.settings) }

// ChoosesMatching reports whether the mapping specifies how to match fields.
func (s *Set) ChoosesMatching() bool { return s.settings.MatchFields != "" }

// ChoosesUnions reports whether the mapping specifies how to store unions.
func (s *Set) ChoosesUnions() bool { return s.settings.Unions != "" }

// Package opensearch implements the sink that writes documents to OpenSearch or Elasticsearch. A
// record always maps to the same document ID, so redelivering it does not create another document.
// Package bulk performs the delivery, and its DESIGN.md describes the document IDs and versions.
package opensearch

import (
	"context"
	"slices"
	"strings"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/rest"
)

// Kind describes the opensearch sink.
func Kind() sinks.Kind {
	return sinks.Kind{
		Name: "opensearch", Aliases: []string{"elasticsearch", "elastic", "es"},
		Guarantee: sinks.ExactlyOnce, TakesRuns: true, WritesFirst: true, OmitsEmptyBatches: true,
		Defaults: func() sinks.Settings { return defaults() }, Example: example,
	}
}

const example = `[sinks.search]
topics = ["events"]  # without this key, the sink receives every topic

[sinks.search.opensearch]
url   = "http://localhost:9200"
index = "{topic}-{day}"
ids   = "origin"
# user     = "forebay"
# password = "${env:OPENSEARCH_PASSWORD}"
`

// order says which of two records of a key is the newer.
type order string

const (
	byLog    order = "log"
	byOffset order = "offset"
)

// naming says what the id of a document without key is made of.
type naming string

const (
	afterLog    naming = "log"
	afterOrigin naming = "origin"
)

// absence says what happens to a stored field that a record lacks.
type absence string

const (
	reset absence = "reset"
	keep  absence = "keep"
)

// Settings is the table [sinks.NAME.opensearch].
type Settings struct {
	bulk.Cluster
	// Index may have placeholders.
	Index string `toml:"index" since:"0.4"`
	// Key names the columns or fields that make a document's id.
	Key         []string `toml:"key,omitempty" since:"0.4"`
	DeleteOnNil bool     `toml:"deleteOnNil,omitempty" since:"0.4"`
	Order       order    `toml:"order" since:"0.4"`
	// Pipeline names an ingest pipeline.
	Pipeline string `toml:"pipeline,omitempty" since:"0.4"`
	IDs      naming `toml:"ids" since:"0.5"`
	// Routing chooses a document's shard. It may have placeholders.
	Routing string `toml:"routing,omitempty" since:"0.5"`
	// Immutable names the placeholders of Index and Routing that never change for a key.
	Immutable []string `toml:"immutable,omitempty" since:"0.5"`
	Absent    absence  `toml:"absent" since:"0.5"`
	// SoftDelete names a field that a delete sets, instead of removing the document.
	SoftDelete string `toml:"softDelete,omitempty" since:"0.6"`
	bulk.Options
}

func defaults() *Settings {
	return &Settings{Order: byLog, IDs: afterLog, Absent: reset, Options: bulk.Defaults(4<<20, 10_000)}
}

func (s *Settings) keyed() bool { return len(s.Key) > 0 }

// DeleteRules implements [sinks.DeleteSettings].
func (s *Settings) DeleteRules() sinks.DeleteRules {
	return sinks.DeleteRules{OnNil: s.DeleteOnNil, OfEvents: s.keyed(), SoftDelete: s.SoftDelete}
}

// merges tells whether records depend on their stored documents, and so go through a [merger].
func (s *Settings) merges() bool { return s.Absent == keep || s.SoftDelete != "" }

func (s *Settings) namesOrigins() bool { return s.IDs == afterOrigin && !s.keyed() }

// placeholders lists those that choose a document's index and shard.
func (s *Settings) placeholders() (names []string) {
	parts, _ := bulk.Split(s.Index + s.Routing) // Check reports the braces
	for _, part := range parts {
		if part.Name != "" && !slices.Contains(names, part.Name) {
			names = append(names, part.Name)
		}
	}
	return names
}

// Validate implements [sinks.Settings].
func (s *Settings) Validate(setup sinks.Setup, report setting.Report) {
	rest.Forbid(setup, report)
	s.ValidateCluster(report, `"http://localhost:9200"`)
	setting.Required(report, "index", s.Index, `"{topic}-{day}"`)
	if t, err := bulk.Split(s.Index); err == nil && s.Index != "" { // Check reports the braces
		if !isIndexName(t.With("x")) || strings.Contains(s.Index, "%") {
			report("index", "%s. To include the date, use {day}", indexRule)
		}
	}
	setting.OneOf(report, "order", s.Order, byLog, byOffset)
	switch {
	case s.keyed() && s.InFlight > 1:
		report("inFlight", "must be 1 when key is set, because concurrent requests could recreate a deleted document")
	case !s.keyed() && s.DeleteOnNil:
		report("deleteOnNil", "requires key, which identifies the document to delete")
	case !s.keyed() && s.Order == byOffset:
		report("order", "applies only when key is set; remove it")
	}
	setting.OneOf(report, "ids", s.IDs, afterLog, afterOrigin)
	s.validateAbsent(report)
	s.validateSoftDelete(&setup.Mapping, report)
	for _, name := range s.Immutable {
		if !slices.Contains(s.placeholders(), name) {
			report("immutable", "neither index nor routing contains the placeholder {%s}; list placeholder names without their braces", name)
		}
	}
	if s.Compression == bulk.Zstd {
		report("compression", `not all servers support zstd; use "gzip"`)
	}
	s.ValidateOptions(report, s.URL)
}

func (s *Settings) validateAbsent(report setting.Report) {
	setting.OneOf(report, "absent", s.Absent, reset, keep)
	switch {
	case s.Absent != keep:
	case !s.keyed():
		report("absent", "requires key, which identifies the document to update")
	case s.Order == byOffset:
		report("order", `"offset" cannot be combined with absent = "keep", which applies records in log order; remove order`)
	case isPipeline(s.Pipeline):
		report("pipeline", `cannot be combined with absent = "keep", because the pipeline would run again on the fields that an update keeps; `+
			"transform the values in the mapping instead")
	}
}

// Place implements [sinks.Settings].
func (s *Settings) Place() sinks.Place { return sinks.Place{Key: "index", Shared: true} }

// destination leaves the scheme out, so that a cluster can move to TLS. It has the ids and the
// routing, because after a change of those a record would miss its document.
func (s *Settings) destination() string {
	_, server, _ := strings.Cut(s.Servers()[0], "://")
	place := "opensearch:" + server + "/" + s.Index
	var options []string
	if s.namesOrigins() {
		options = append(options, "ids=origin")
	}
	if s.Routing != "" {
		options = append(options, "routing="+s.Routing)
	}
	if len(options) == 0 {
		return place
	}
	return place + "?" + strings.Join(options, "&")
}

// NamedColumns implements [sinks.ColumnSettings].
func (s *Settings) NamedColumns() []string {
	names := slices.Clone(s.Key)
	for _, name := range bulk.NamedColumns(s.Index + s.Routing) {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// WithColumnsOf implements [sinks.ColumnSettings].
func (s *Settings) WithColumnsOf(other sinks.Settings) sinks.Settings {
	changed := *s
	if other, ok := other.(*Settings); ok {
		changed.SoftDelete = other.SoftDelete
	}
	return &changed
}

// Check implements [sinks.Settings].
func (s *Settings) Check(_ context.Context, env sinks.Env) (string, error) {
	_, err := s.New(env)
	return s.destination(), err
}

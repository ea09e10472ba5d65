// Package opensearch writes documents into OpenSearch or Elasticsearch. Each record has one id, so
// a repeat adds no document. Package bulk does the delivery, and its DESIGN.md has the ids and
// versions.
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
		Guarantee: sinks.ExactlyOnce, TakesRuns: true, WritesFirst: true,
		Defaults: func() sinks.Settings { return defaults() }, Example: example,
	}
}

const example = `[sinks.search.opensearch]
url   = "http://localhost:9200"
index = "{topic}-{day}"
# user     = "forebay"
# password = "${env:OPENSEARCH_PASSWORD}"
`

// order says which of two records of a key is the newer.
type order string

const (
	byLog    order = "log"
	byOffset order = "offset"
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
	bulk.Options
}

func defaults() *Settings { return &Settings{Order: byLog, Options: bulk.Defaults(4<<20, 10_000)} }

func (s *Settings) keyed() bool { return len(s.Key) > 0 }

// Validate implements [sinks.Settings].
func (s *Settings) Validate(setup sinks.Setup, report setting.Report) {
	rest.Forbid(setup, report)
	s.ValidateCluster(report, `"http://localhost:9200"`)
	setting.Required(report, "index", s.Index, `"{topic}-{day}"`)
	if t, err := bulk.Split(s.Index); err == nil && s.Index != "" { // Check reports the braces
		if !isIndexName(t.With("x")) || strings.Contains(s.Index, "%") {
			report("index", "%s. For a date, write {day}", indexRule)
		}
	}
	setting.OneOf(report, "order", s.Order, byLog, byOffset)
	switch {
	case s.keyed() && s.InFlight > 1:
		report("inFlight", "must be 1 with key, or a document could come back after its delete")
	case !s.keyed() && s.DeleteOnNil:
		report("deleteOnNil", "needs key, which names the document to delete")
	case !s.keyed() && s.Order == byOffset:
		report("order", "has an effect only with key: leave it out")
	}
	if s.Compression == bulk.Zstd {
		report("compression", `not every server reads zstd: use "gzip"`)
	}
	s.ValidateOptions(report, s.URL)
}

// Place implements [sinks.Settings].
func (s *Settings) Place() sinks.Place { return sinks.Place{Key: "index", Shared: true} }

// destination leaves the scheme out, so that a cluster can move to TLS.
func (s *Settings) destination() string {
	_, server, _ := strings.Cut(s.Servers()[0], "://")
	return "opensearch:" + server + "/" + s.Index
}

// NamedColumns implements [sinks.ColumnSettings].
func (s *Settings) NamedColumns() []string { return slices.Concat(s.Key, bulk.NamedColumns(s.Index)) }

// WithColumnsOf implements [sinks.ColumnSettings].
func (s *Settings) WithColumnsOf(sinks.Settings) sinks.Settings { return s }

// Check implements [sinks.Settings].
func (s *Settings) Check(_ context.Context, env sinks.Env) (string, error) {
	_, err := s.New(env)
	return s.destination(), err
}

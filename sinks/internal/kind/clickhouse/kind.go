// Package clickhouse inserts rows into ClickHouse over HTTP, at least once. Each request has a
// token, by which the table can drop a repeat. Package bulk does the delivery.
package clickhouse

import (
	"context"
	"maps"
	"slices"
	"strings"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/internal/bulk"
)

// Kind describes the clickhouse sink.
func Kind() sinks.Kind {
	return sinks.Kind{
		Name: "clickhouse", Guarantee: sinks.AtLeastOnce, TakesRuns: true, WritesFirst: true,
		Defaults: func() sinks.Settings { return defaults() }, Example: example,
	}
}

const example = `[sinks.events]
mapping = { fields = "json", rest = "_rest" }

[sinks.events.clickhouse]  # experimental
url   = "http://localhost:8123"
table = "default.events"   # it must exist, with a column _rest Nullable(String)
# user     = "forebay"
# password = "${env:CLICKHOUSE_PASSWORD}"
`

// nulls says what becomes of a null for a type that is not Nullable.
type nulls string

const (
	refuseNulls  nulls = "refuse"
	defaultNulls nulls = "default"
)

// Settings is the table [sinks.NAME.clickhouse].
type Settings struct {
	bulk.Cluster
	// Table may begin with its database and a dot.
	Table string `toml:"table" since:"0.4"`
	Nulls nulls  `toml:"nulls" since:"0.4"`
	// Settings are ClickHouse's own, for each INSERT.
	Settings map[string]string `toml:"settings,omitempty" since:"0.4"`
	bulk.Options
}

func defaults() *Settings {
	return &Settings{Nulls: refuseNulls, Options: bulk.Defaults(8<<20, 100_000)}
}

const tokenSetting = "insert_deduplication_token"

// insertSettings are those on which the guarantee or the values depend. A server gets the ones
// that it knows, and has set otherwise.
func insertSettings() map[string]string {
	return map[string]string{
		"async_insert": "0", "insert_distributed_sync": "1", "insert_deduplicate": "1",
		"input_format_allow_errors_num": "0", "input_format_allow_errors_ratio": "0",
		"input_format_skip_unknown_fields": "0", "input_format_defaults_for_omitted_fields": "1",
		"input_format_null_as_default": "1", "input_format_json_named_tuples_as_objects": "1",
		"date_time_input_format": "best_effort", "precise_float_parsing": "1",
	}
}

// Validate implements [sinks.Settings].
func (s *Settings) Validate(setup sinks.Setup, report setting.Report) {
	s.ValidateCluster(report, `"http://localhost:8123"`)
	setting.Required(report, "table", s.Table, `"default.events"`)
	if s.Table != "" && (slices.Contains(strings.SplitN(s.Table, ".", 2), "") || strings.ContainsAny(s.Table, "{}`\"")) {
		report("table", `wants one table without quotes or placeholders, such as "default.events"`)
	}
	if m := setup.Mapping; !m.HasFields() && len(m.Columns) == 0 && m.Schema == nil {
		report("", `needs a mapping that gives columns, such as mapping = { fields = "json" }`)
	}
	setting.OneOf(report, "nulls", s.Nulls, refuseNulls, defaultNulls)
	own := []string{tokenSetting, "distributed_foreground_insert", "query", "database", "user", "password"}
	for _, name := range slices.Sorted(maps.Keys(s.Settings)) {
		if insertSettings()[name] != "" || slices.Contains(own, name) {
			report("settings", "Forebay sets %s itself: leave it out", name)
		}
	}
	s.ValidateOptions(report, s.URL)
}

// Place implements [sinks.Settings].
func (s *Settings) Place() sinks.Place { return sinks.Place{Key: "table", Shared: true} }

func (s *Settings) destination() string { return "clickhouse:" + s.Servers()[0] + "/" + s.Table }

// Check implements [sinks.Settings].
func (s *Settings) Check(_ context.Context, env sinks.Env) (string, error) {
	_, err := s.New(env)
	return s.destination(), err
}

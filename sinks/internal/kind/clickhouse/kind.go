// Package clickhouse implements the sink that inserts rows into ClickHouse over HTTP, with
// at-least-once delivery. Each request carries a deduplication token, which allows the table to
// discard a repeated request. Package bulk performs the delivery.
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
		Name: "clickhouse", Guarantee: sinks.AtLeastOnce, TakesRuns: true, WritesFirst: true, OmitsEmptyBatches: true,
		Defaults: func() sinks.Settings { return defaults() }, Example: example,
	}
}

const example = `[sinks.events]
topics  = ["events"]  # without this key, the sink receives every topic
mapping = { fields = "json", rest = "_rest" }

[sinks.events.clickhouse]  # experimental
url   = "http://localhost:8123"
table = "default.events"   # must already exist, with a column _rest Nullable(String)
# user     = "forebay"
# password = "${env:CLICKHOUSE_PASSWORD}"
`

// nulls is the setting that determines how a null is handled for a type that is not Nullable.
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
	// AddColumns adds the columns that the table lacks, and widens those that are too narrow.
	AddColumns bool `toml:"addColumns,omitempty" since:"0.5"`
	// AddColumnsStated is true if the configuration has the key addColumns. If it is explicitly
	// false, fields without a column are omitted on purpose.
	AddColumnsStated bool `toml:"-" json:"-" stated:"addColumns"`
	// IgnoreEventKey suppresses the warning that the sorting key differs from the key of the change
	// events.
	IgnoreEventKey bool `toml:"ignoreEventKey,omitempty" since:"0.5"`
	// SeparateSpellings names the fields whose spellings are meant to have a column each.
	SeparateSpellings []string `toml:"separateSpellings,omitempty" since:"0.6"`
	// SoftDelete exists only so that Validate can explain what ClickHouse offers instead.
	SoftDelete string `toml:"softDelete,omitempty" since:"0.6"`
	// CheckViews tests each request against the materialized views before it is inserted.
	CheckViews bool `toml:"checkViews" since:"0.5"`
	// Settings are ClickHouse server settings, which are sent with each INSERT.
	Settings map[string]string `toml:"settings,omitempty" since:"0.4"`
	bulk.Options
}

func defaults() *Settings {
	return &Settings{Nulls: refuseNulls, CheckViews: true, Options: bulk.Defaults(8<<20, 100_000)}
}

// Validate implements [sinks.Settings].
func (s *Settings) Validate(setup sinks.Setup, report setting.Report) {
	s.ValidateCluster(report, `"http://localhost:8123"`)
	setting.Required(report, "table", s.Table, `"default.events"`)
	if s.Table != "" && (slices.Contains(strings.SplitN(s.Table, ".", 2), "") || strings.ContainsAny(s.Table, "{}`\"")) {
		report("table", `expected a single table name without quotes or placeholders, such as "default.events"`)
	}
	if m := setup.Mapping; !m.HasFields() && len(m.Columns) == 0 && m.Schema == nil {
		report("", `requires a mapping that produces columns, such as mapping = { fields = "json" }`)
	}
	setting.OneOf(report, "nulls", s.Nulls, refuseNulls, defaultNulls)
	if s.SoftDelete != "" {
		report("softDelete", "is not supported, because this sink only inserts and cannot preserve the values of a stored row. "+
			"To keep rows that Debezium reports as deleted, use ReplacingMergeTree(_version) with an ordinary column is_deleted, "+
			"configure the source to send complete rows (REPLICA IDENTITY FULL in PostgreSQL), and filter out tombstones with when = 'value != nil'")
	}
	own := []string{tokenSetting, "distributed_foreground_insert", "query", "database", "user", "password"}
	for _, name := range slices.Sorted(maps.Keys(s.Settings)) {
		if insertSettings()[name] != "" || slices.Contains(own, name) {
			report("settings", "%s is set by Forebay and cannot be overridden; remove it", name)
		}
	}
	s.ValidateOptions(report, s.URL)
}

// NamedColumns implements a part of [sinks.ColumnSettings].
func (*Settings) NamedColumns() []string { return nil }

// WithColumnsOf implements a part of [sinks.ColumnSettings].
func (s *Settings) WithColumnsOf(other sinks.Settings) sinks.Settings {
	changed := *s
	if other, ok := other.(*Settings); ok {
		changed.AddColumns = other.AddColumns
		changed.AddColumnsStated = other.AddColumnsStated
		changed.IgnoreEventKey = other.IgnoreEventKey
		changed.SeparateSpellings = other.SeparateSpellings
	}
	return &changed
}

// Place implements [sinks.Settings].
func (s *Settings) Place() sinks.Place { return sinks.Place{Key: "table", Shared: true} }

func (s *Settings) destination() string { return "clickhouse:" + s.Servers()[0] + "/" + s.Table }

// Check implements [sinks.Settings].
func (s *Settings) Check(_ context.Context, env sinks.Env) (string, error) {
	_, err := s.New(env)
	return s.destination(), err
}

package sqlite

import (
	"context"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

// Kind describes the SQLite sink.
func Kind() sinks.Kind {
	return sinks.Kind{
		Name:      "sqlite",
		Guarantee: sinks.ExactlyOnce,
		TakesRuns: true,
		TypedRows: true,

		OmitsEmptyBatches: true,
		CatchesUpInRuns:   true,

		Defaults: func() sinks.Settings { return defaults() },
		Example:  example,
	}
}

const example = `[sinks.pages]
topics = ["clicks"]  # without this key, the sink receives every topic

[sinks.pages.mapping]
columns = [
  { name = "page",   value = 'split(value, "|")[0]' },
  { name = "clicks", value = 'int(split(value, "|")[1])' },
]

[sinks.pages.sqlite]
path       = "/var/lib/forebay-out/pages.db"
table      = "pages"
mode       = "accumulate"  # insert, upsert (by key) or accumulate (by key, with update)
key        = ["page"]
update     = { clicks = "clicks + excluded.clicks" }
types      = { page = "TEXT", clicks = "INTEGER" }
create     = true          # create the table if it does not exist
addColumns = true          # add any missing columns to the table
shared     = false         # true if all nodes run on this machine and open the same database
`

// Settings is the table [sinks.NAME.sqlite]. [Config] explains the fields.
type Settings struct {
	Path string `toml:"path"`
	sqlsink.Target
	Shared bool `toml:"shared"`
}

var _ sinks.ColumnSettings = (*Settings)(nil)

func defaults() *Settings { return &Settings{Target: sqlsink.Defaults()} }

// Validate implements [sinks.Settings].
func (s *Settings) Validate(setup sinks.Setup, report setting.Report) {
	setting.Required(report, "path", s.Path, `"/var/lib/forebay-out/pages.db"`)
	s.validateURL(report)
	s.Target.Validate(setup, report)
	if s.RewriteTables {
		report("rewriteTables", "has no effect with SQLite, where rebuilding a table does not block its readers: remove this setting")
	}
}

// Place implements [sinks.Settings].
func (s *Settings) Place() sinks.Place {
	return sinks.Place{
		Key: "path", Path: s.file(),
		Shared: s.Shared, SharedIf: "all nodes run on one machine and open the same database",
	}
}

// Check implements [sinks.Settings].
func (s *Settings) Check(ctx context.Context, env sinks.Env) (destination string, err error) {
	if s.file() != "" && s.Table != "" {
		destination = destinationOf(s.file(), s.Table)
	}
	return destination, Check(ctx, s.config(env))
}

// New implements [sinks.Settings].
func (s *Settings) New(env sinks.Env) (sinks.Sink, error) { return New(s.config(env)) }

func (s *Settings) config(env sinks.Env) Config {
	return Config{
		Path: s.file(), Table: s.Table, Mode: s.Mode, Key: s.Key, Update: s.Update, Types: s.Types,
		truncates: s.Truncates, mergeTables: s.MergeTables,
		Create: s.Create, AddColumns: s.AddColumns, AddColumnsStated: s.AddColumnsStated, DeleteOnNil: s.DeleteOnNil,
		SoftDelete: s.SoftDelete, Version: s.Version, IgnoreDuplicates: s.IgnoreDuplicates, IgnoreEventKey: s.IgnoreEventKey,
		Absent: s.Absent, Preserve: s.Preserve, PrecisionLoss: s.PrecisionLoss, SeparateSpellings: s.SeparateSpellings,
		Shared: s.Shared, Mapper: env.Mapper, Logger: env.Logger, Neighbours: env.Neighbours, Audited: env.Audited,
		replica: s.Replica,
	}
}

// WithColumnsOf implements [sinks.ColumnSettings].
func (s *Settings) WithColumnsOf(other sinks.Settings) sinks.Settings {
	next := *s
	next.TakeColumnsOf(&other.(*Settings).Target)
	return &next
}

// Package postgres implements the sink that writes to PostgreSQL tables.
//
// The write modes, the ledger and the delivery logic are in package sqlsink. This package provides
// the connection, the column types, and bulk writes with binary COPY. sinks/sqlsink/DESIGN.md
// describes how it differs from the other dialects.
package postgres

import (
	"context"
	"errors"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

// Kind describes the PostgreSQL sink.
func Kind() sinks.Kind {
	return sinks.Kind{
		Name:      "postgres",
		Aliases:   []string{"postgresql", "pg"},
		Guarantee: sinks.ExactlyOnce,
		TakesRuns: true,
		TypedRows: true,

		OmitsEmptyBatches: true,
		CatchesUpInRuns:   true,

		Defaults: func() sinks.Settings { return defaults() },
		Example:  example,
	}
}

const example = `[sinks.orders]
topics = ["orders"]  # without this key, the sink receives every topic

[sinks.orders.mapping]
fields = "json"   # store each field in the column with the same name
rest   = "_rest"  # a JSON column for values that no other column can store

[sinks.orders.postgres]
dsn        = "postgres://forebay@localhost:5432/shop"
# password = "…"             # preferably read from a file or an environment variable
table      = "orders"        # or one table per topic: "kafka_{topic}"
addColumns = true            # add a column for each new field

# To keep one row per key:
# mode     = "upsert"
# key      = ["id"]
# absent   = "keep"          # update only the columns whose fields are in the record
# preserve = ["created_at"]  # set these columns only when the row is inserted
`

// Settings is the table [sinks.NAME.postgres]. The keys for TLS have libpq's names.
type Settings struct {
	// DSN is a URL or libpq's keywords. It replaces Host, Port and Database.
	DSN      setting.Secret `toml:"dsn"`
	Host     string         `toml:"host"`
	Port     int            `toml:"port"`
	User     string         `toml:"user"`
	Password setting.Secret `toml:"password"`
	Database string         `toml:"database"`

	SSLMode     string         `toml:"sslmode"`
	SSLRootCert string         `toml:"sslrootcert" file:"pem"`
	SSLCert     string         `toml:"sslcert" file:"pem"`
	SSLKey      string         `toml:"sslkey" file:"pem"`
	SSLPassword setting.Secret `toml:"sslpassword"`

	// Schema is the database schema for the sink's own tables, and for the target tables unless Table
	// chooses their schema.
	Schema string `toml:"schema"`
	sqlsink.PoolSettings
	sqlsink.Target
}

var (
	_ sinks.ColumnSettings  = (*Settings)(nil)
	_ sinks.OverlapSettings = (*Settings)(nil)
)

const defaultPort = 5432

func defaults() *Settings {
	return &Settings{Port: defaultPort, Schema: defaultSchema, Target: sqlsink.Defaults()}
}

// Validate implements [sinks.Settings].
func (s *Settings) Validate(setup sinks.Setup, report setting.Report) {
	switch {
	case s.DSN == "" && s.Host == "":
		report("dsn", `%v, such as "postgres://forebay@db:5432/shop"; alternatively, set host, user and database`, setting.ErrRequired)
	case s.DSN == "":
		setting.Required(report, "user", s.User, `"forebay"`)
		setting.Required(report, "database", s.Database, `"shop"`)
		setting.Within(report, "port", s.Port, 1, 65535, "1", "65535")
	case s.Host != "" || s.Port != defaultPort || s.Database != "":
		report("dsn", "cannot be combined with host, port or database: use either dsn or those settings")
	}
	if s.SSLMode != "" {
		setting.OneOf(report, "sslmode", s.SSLMode, "disable", "allow", "prefer", "require", "verify-ca", "verify-full")
	}
	s.validateNames(report)
	s.ValidatePool(report)
	s.Target.Validate(setup, report)
}

// Place implements [sinks.Settings].
func (*Settings) Place() sinks.Place { return sinks.Place{Key: "table", Shared: true} }

// Check implements [sinks.Settings]. Only the database can tell whether two sinks share a table.
func (s *Settings) Check(_ context.Context, env sinks.Env) (destination string, err error) {
	_, err = s.New(env)
	if s.DSN != "" || s.Host != "" {
		_, unusable := s.connConfig(env)
		err = errors.Join(err, unusable)
	}
	return "", err
}

// New implements [sinks.Settings].
func (s *Settings) New(env sinks.Env) (sinks.Sink, error) { return sqlsink.NewServer(s.config(env)) }

// config leaves the address out of the destination, because a fail-over changes it. The owner
// that the database stores tells one database from another.
func (s *Settings) config(env sinks.Env) sqlsink.Config {
	s, qualified := s.resolved()
	d := &dialect{settings: s, env: env, qualified: qualified, stageLifetime: stageLifetime, maxSilence: maxSilence}
	d.choice = newSchemaChoice(s.Table, qualified)
	return sqlsink.Config{
		Target: s.Target, Dialect: d, Pooler: d, Pool: s.PoolSettings,
		Destination: "postgres:" + s.Schema + "." + s.Table, Mapper: env.Mapper, Logger: env.Logger, Neighbours: env.Neighbours, Audited: env.Audited,
	}
}

// WithColumnsOf implements [sinks.ColumnSettings].
func (s *Settings) WithColumnsOf(other sinks.Settings) sinks.Settings {
	next := *s
	next.TakeColumnsOf(&other.(*Settings).Target)
	return &next
}

// NoOverlap implements [sinks.OverlapSettings].
func (s *Settings) NoOverlap() string { return s.Ordered() }

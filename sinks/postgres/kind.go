// Package postgres is the sink that keeps tables in PostgreSQL.
//
// Package sqlsink has the modes, the ledger and the delivery. This package brings the connection,
// the types, and binary COPY as the bulk path. sinks/sqlsink/DESIGN.md says what differs.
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
		Defaults:  func() sinks.Settings { return defaults() },
		Example:   example,
	}
}

const example = `[sinks.orders.mapping]
fields = "json"   # each field fills the column of its name
rest   = "_rest"  # keeps, as JSON, what no other column can hold

[sinks.orders.postgres]
dsn        = "postgres://forebay@localhost:5432/shop"
# password = "…"             # best taken from a file or the environment
table      = "orders"        # or one for each topic: "kafka_{topic}"
addColumns = true            # a new field gets a column

# For one row of each key:
# mode     = "upsert"
# key      = ["id"]
# absent   = "keep"          # a record changes only the columns that it names
# preserve = ["created_at"]  # only a new row sets these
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

	// Schema is the database schema for both the target tables and the sink's own tables.
	Schema string `toml:"schema"`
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
		report("dsn", `%v, such as "postgres://forebay@db:5432/shop"; or give host, user and database`, setting.ErrRequired)
	case s.DSN == "":
		setting.Required(report, "user", s.User, `"forebay"`)
		setting.Required(report, "database", s.Database, `"shop"`)
		setting.Within(report, "port", s.Port, 1, 65535, "1", "65535")
	case s.Host != "" || s.Port != defaultPort || s.Database != "":
		report("dsn", "replaces host, port and database: keep either it or them")
	}
	if s.SSLMode != "" {
		setting.OneOf(report, "sslmode", s.SSLMode, "disable", "allow", "prefer", "require", "verify-ca", "verify-full")
	}
	s.validateNames(report)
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
	return sqlsink.Config{
		Target: s.Target, Dialect: &dialect{settings: s, env: env, qualified: qualified},
		Destination: "postgres:" + s.Schema + "." + s.Table, Mapper: env.Mapper, Logger: env.Logger, Neighbours: env.Neighbours,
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

// Package mysql implements the sink that writes to MySQL or MariaDB tables.
//
// The write modes, the ledger and the delivery logic are in package sqlsink. This package provides
// the connection, the column types, and bulk writes with multi-row INSERT statements.
// sinks/sqlsink/DESIGN.md describes how it differs from the other dialects.
package mysql

import (
	"context"
	"errors"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/partition"
	"forebay/sinks/sqlsink"
)

// Kind describes the sink for MySQL and MariaDB.
func Kind() sinks.Kind {
	return sinks.Kind{
		Name:      "mysql",
		Aliases:   []string{"mariadb"},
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

[sinks.orders.mysql]
dsn        = "forebay@tcp(localhost:3306)/shop"
# password = "…"             # preferably read from a file or an environment variable
table      = "orders"        # or one table per topic: "kafka_{topic}"
addColumns = true            # add a column for each new field

# To keep one row per key:
# mode     = "upsert"
# key      = ["id"]
# absent   = "keep"          # update only the columns whose fields are in the record
# preserve = ["created_at"]  # set these columns only when the row is inserted
`

// Settings is the table [sinks.NAME.mysql].
type Settings struct {
	// DSN is a URL, or in the form of go-sql-driver/mysql. It replaces Host, Port and Database.
	DSN      setting.Secret     `toml:"dsn"`
	Host     string             `toml:"host"`
	Port     int                `toml:"port"`
	User     string             `toml:"user"`
	Password setting.Secret     `toml:"password"`
	Database string             `toml:"database"`
	TLS      *setting.ClientTLS `toml:"tls"`
	// SSLMode has libpq's names. Without it, TLS and DSN decide.
	SSLMode string `toml:"sslmode,omitempty" since:"0.4"`
	// TimeZone is the zone of the sessions that write rows. The default is UTC.
	TimeZone string `toml:"timeZone,omitempty" since:"0.4"`
	sqlsink.PoolSettings
	sqlsink.Target
}

var (
	_ sinks.ColumnSettings  = (*Settings)(nil)
	_ sinks.OverlapSettings = (*Settings)(nil)
)

const defaultPort = 3306

func defaults() *Settings { return &Settings{Port: defaultPort, Target: sqlsink.Defaults()} }

// Validate implements [sinks.Settings].
func (s *Settings) Validate(setup sinks.Setup, report setting.Report) {
	switch {
	case s.DSN == "" && s.Host == "":
		report("dsn", `%v, such as "forebay@tcp(db:3306)/shop"; alternatively, set host, user and database`, setting.ErrRequired)
	case s.DSN == "":
		setting.Required(report, "user", s.User, `"forebay"`)
		setting.Required(report, "database", s.Database, `"shop"`)
		setting.Within(report, "port", s.Port, 1, 65535, "1", "65535")
	case s.Host != "" || s.Port != defaultPort || s.Database != "":
		report("dsn", "cannot be combined with host, port or database: use either dsn or those settings")
	}
	if _, err := partition.Zone(s.TimeZone); err != nil {
		report("timeZone", "%v", err)
	}
	if s.SSLMode != "" {
		setting.OneOf(report, "sslmode", s.SSLMode, "disable", "prefer", "require", "verify-ca", "verify-full")
	}
	s.TLS.Validate(report.Under("tls"))
	s.ValidatePool(report)
	s.Target.Validate(setup, report)
}

// Place implements [sinks.Settings].
func (*Settings) Place() sinks.Place { return sinks.Place{Key: "table", Shared: true} }

// Check implements [sinks.Settings]. Only the database can tell whether two sinks share a table.
func (s *Settings) Check(_ context.Context, env sinks.Env) (destination string, err error) {
	_, err = s.New(env)
	if s.DSN != "" || s.Host != "" {
		_, unusable := s.driverConfig(env)
		err = errors.Join(err, unusable)
	}
	return "", err
}

// New implements [sinks.Settings].
func (s *Settings) New(env sinks.Env) (sinks.Sink, error) {
	sink, err := sqlsink.NewServer(s.config(env))
	if _, circle := updateOrder(s.Update); circle != nil {
		return nil, errors.Join(err, circle)
	}
	return sink, err
}

// config leaves the address out of the destination, because a fail-over changes it. The owner
// that the database stores tells one database from another.
func (s *Settings) config(env sinks.Env) sqlsink.Config {
	d := &dialect{settings: s, env: env, hasChanges: mapped.Describe(env.Mapper).Changes}
	return sqlsink.Config{
		Target: s.Target, Dialect: d, Pooler: d, Pool: s.PoolSettings,
		Destination: "mysql:" + s.Table, Mapper: env.Mapper, Logger: env.Logger, Neighbours: env.Neighbours, Audited: env.Audited,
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

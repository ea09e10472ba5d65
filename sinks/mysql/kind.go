// Package mysql is the sink that keeps tables in MySQL or MariaDB.
//
// Package sqlsink has the modes, the ledger and the delivery. This package brings the connection,
// the types, and INSERT with many rows as the bulk path. sinks/sqlsink/DESIGN.md says what
// differs.
package mysql

import (
	"context"
	"errors"

	"forebay/internal/base/setting"
	"forebay/sinks"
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
		Defaults:  func() sinks.Settings { return defaults() },
		Example:   example,
	}
}

const example = `[sinks.orders.mapping]
fields = "json"   # each field fills the column of its name
rest   = "_rest"  # keeps, as JSON, what no other column can hold

[sinks.orders.mysql]
dsn        = "forebay@tcp(localhost:3306)/shop"
# password = "…"             # best taken from a file or the environment
table      = "orders"        # or one for each topic: "kafka_{topic}"
addColumns = true            # a new field gets a column

# For one row of each key:
# mode     = "upsert"
# key      = ["id"]
# absent   = "keep"          # a record changes only the columns that it names
# preserve = ["created_at"]  # only a new row sets these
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
		report("dsn", `%v, such as "forebay@tcp(db:3306)/shop"; or give host, user and database`, setting.ErrRequired)
	case s.DSN == "":
		setting.Required(report, "user", s.User, `"forebay"`)
		setting.Required(report, "database", s.Database, `"shop"`)
		setting.Within(report, "port", s.Port, 1, 65535, "1", "65535")
	case s.Host != "" || s.Port != defaultPort || s.Database != "":
		report("dsn", "replaces host, port and database: keep either it or them")
	}
	if _, err := partition.Zone(s.TimeZone); err != nil {
		report("timeZone", "%v", err)
	}
	if s.SSLMode != "" {
		setting.OneOf(report, "sslmode", s.SSLMode, "disable", "prefer", "require", "verify-ca", "verify-full")
	}
	s.TLS.Validate(report.Under("tls"))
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
	return sqlsink.Config{
		Target: s.Target, Dialect: &dialect{settings: s, env: env},
		Destination: "mysql:" + s.Table, Mapper: env.Mapper, Logger: env.Logger, Neighbours: env.Neighbours,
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

// Package dbengine contains all SQL in which PostgreSQL and MySQL differ for an audit against a source
// database: their catalogs, the comparable form of each pair of column types, row hashes, and the
// state of replication. Each query runs in a read-only transaction of its own.
package dbengine

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"time"

	"forebay/internal/base/retry"
	"forebay/internal/readback"
)

// The kinds of sink that have an engine.
const (
	Postgres = "postgres"
	MySQL    = "mysql"
)

// statementLimit bounds each statement on the server.
const statementLimit = time.Minute

var mysqlDSN = regexp.MustCompile(`(?i)^\s*(jdbc:)?(mysql|mariadb)://|\b(tcp[46]?|unix)\(.*\)/`)

// KindOf returns the kind of sink whose dsn setting has the form of a DSN.
func KindOf(dsn string) string {
	if mysqlDSN.MatchString(dsn) {
		return MySQL
	}
	return Postgres
}

// Config is the argument of [Open].
type Config struct {
	// Kind is the kind of the sink, and Dialer belongs to that sink.
	Kind   string
	Dialer readback.Dialer
	// DSN and Password are those of the source.
	DSN, Password string
	// MaxRate limits the rows per second that are read from each database. 0 is no limit.
	MaxRate int
}

// DB is one of the two databases. One goroutine at a time uses it.
type DB struct {
	Engine
	// MaxRate is [Config.MaxRate].
	MaxRate int

	role    string
	dial    func(context.Context) (readback.Session, error)
	session readback.Session
	// readyAt is when the rows that were read so far fit the rate.
	readyAt time.Time
}

// Open connects to the source and the copy. The caller must close both.
func Open(ctx context.Context, cfg Config) (source, copied *DB, err error) {
	var engine Engine = &postgres{}
	if cfg.Kind == MySQL {
		engine = mysql{}
	}
	dialSource := func(ctx context.Context) (readback.Session, error) {
		return cfg.Dialer.DialSource(ctx, cfg.DSN, cfg.Password)
	}
	source = &DB{Engine: engine, MaxRate: cfg.MaxRate, role: "source", dial: dialSource}
	copied = &DB{Engine: engine, MaxRate: cfg.MaxRate, role: "copy", dial: cfg.Dialer.DialCopy}
	err = errors.Join(source.connect(ctx), copied.connect(ctx))
	if err == nil {
		err = engine.chooseHash(ctx, source, copied)
	}
	if err != nil {
		source.Close()
		copied.Close()
		return nil, nil, err
	}
	return source, copied, nil
}

func (db *DB) connect(ctx context.Context) error {
	session, err := db.dial(ctx)
	if err == nil {
		db.session = session
		err = db.setUp(ctx, session)
	}
	if err != nil {
		db.Close()
		return fmt.Errorf("connecting to the %s: %w", db.role, err)
	}
	return nil
}

// Close ends the connection.
func (db *DB) Close() {
	if db.session != nil {
		db.session.Close()
		db.session = nil
	}
}

// Query runs one statement, under settings that make its result independent of the server's
// defaults. After a failure, the next call uses a new connection.
func (db *DB) Query(ctx context.Context, sql string) ([][]string, error) {
	if db.session == nil {
		if err := db.connect(ctx); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, 2*statementLimit) // for a server that has stopped responding
	defer cancel()
	rows, err := db.session.Query(ctx, db.withSettings(sql))
	if err != nil {
		db.Close()
		return nil, fmt.Errorf("reading the %s: %w", db.role, err)
	}
	return rows, nil
}

// Pace waits until the rate allows for the rows that a statement has read since a time.
func (db *DB) Pace(ctx context.Context, began time.Time, rows int) error {
	if db.MaxRate == 0 {
		return nil
	}
	if db.readyAt.Before(began) {
		db.readyAt = began
	}
	db.readyAt = db.readyAt.Add(time.Duration(rows) * time.Second / time.Duration(db.MaxRate))
	if wait := time.Until(db.readyAt); wait > 0 {
		return retry.Sleep(ctx, wait)
	}
	return nil
}

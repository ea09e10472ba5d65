// Package sqlite implements the sink that writes to tables in a SQLite database.
//
// The write modes, the ledger and the delivery logic are in package sqlsink. This package provides
// the SQLite statements, and handles a database file that is moved or replaced.
// sinks/sqlsink/DESIGN.md describes how it differs from the other dialects.
//
// The sink switches the database to WAL mode, so the file must be on a local file system, never on
// a network file system.
package sqlite

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"time"

	"forebay/internal/base/dirs"
	"forebay/internal/base/setting"
	"forebay/internal/base/systemd"
	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

// Mode says what a record does to the table.
type Mode = sqlsink.Mode

// The modes.
const (
	// Insert adds a row.
	Insert = sqlsink.Insert
	// Upsert adds a row, or replaces the other columns of the row with its key.
	Upsert = sqlsink.Upsert
	// Accumulate adds a row, or changes the row with its key by the Update expressions.
	Accumulate = sqlsink.Accumulate
)

// Config is the argument of [New]. [Settings] is its form in a configuration file.
type Config struct {
	// Path is the database file. Its directory must exist.
	Path string
	// Table takes the rows. Each {…} in it is an expression of the mapping's language.
	Table string
	// Mode defaults to Insert.
	Mode Mode
	// Key names the columns that identify a row, for Upsert and Accumulate. The table must
	// have a PRIMARY KEY or UNIQUE index over exactly these.
	Key []string
	// Update holds an SQL expression for each accumulated column. A bare name means the existing
	// row, and excluded.name the new one. Other columns keep their first value.
	Update map[string]string
	// Types declares columns as INTEGER, REAL, TEXT, BLOB or ANY. Other columns get the static
	// type from the mapping, or else ANY.
	Types map[string]string
	// Create makes the database and the table if they are missing. That table checks its types, so
	// a value that does not fit is refused instead of stored. Create also lets the sink widen an
	// INTEGER column of its own table when the settings ask for decimals.
	Create bool
	// AddColumns adds the mapping's columns to a table that lacks them.
	AddColumns bool
	// AddColumnsStated is [sqlsink.Target.AddColumnsStated].
	AddColumnsStated bool
	// DeleteOnNil makes a record with a nil value delete the row with its key, in Upsert.
	DeleteOnNil bool
	// Version names a column, in Upsert. A row then replaces no stored row with a greater value.
	Version string
	// IgnoreDuplicates keeps the stored row of a key, in Upsert.
	IgnoreDuplicates bool
	// These are the fields of [sqlsink.Target].
	Absent            sqlsink.Absent
	Preserve          []string
	IgnoreEventKey    bool
	PrecisionLoss     string
	SeparateSpellings []string
	SoftDelete        string
	truncates         string
	mergeTables       bool
	// Shared is true if several nodes deliver into this file. All must run on this host.
	Shared bool
	// Mapper transforms each record. Without one, records are written as they are. If it has the
	// method Kinds of package mapping, new tables take their types from that.
	Mapper sinks.Mapper
	// Logger already carries the sink's name. It may be nil.
	Logger *slog.Logger
	// Neighbours lets sinks with different topics share a table with {topic}. It may be nil.
	Neighbours *sinks.Neighbours
	// Audited gives new tables the index that the continuous audit needs.
	Audited bool

	// replica is [sqlsink.Target.Replica].
	replica bool
}

// Bounds of time and memory.
const (
	// lockSlice is the longest time that SQLite waits for a lock before the sink checks the
	// context.
	lockSlice = 100 * time.Millisecond
	// lockWait is how long a transaction waits for another writer. Then the attempt fails, and the
	// batcher backs off.
	lockWait = 5 * time.Second
	// lockPause is the wait between two tries for the lock.
	lockPause = 5 * time.Millisecond
	// closeWait bounds Close, and the rollback of a failed attempt.
	closeWait = time.Second
	// cacheKiB bounds SQLite's page cache. A larger transaction spills into the WAL.
	cacheKiB = 8 << 10
	// walLimit is the size in bytes to which the WAL file shrinks after a large batch.
	walLimit = 64 << 20
	// chunkRows and chunkBytes bound the rows of one call to SQLite.
	// The last row may take a chunk beyond its limit in bytes.
	chunkRows  = 512
	chunkBytes = 256 << 10
)

// Sink is the SQLite sink of one lane. Package sinks has the rules for calling it.
type Sink struct {
	cfg    Config
	shared *sqlsink.Sink
	// stubborn runs every call of the database.
	stubborn sinks.Stubborn
	// point is a hook that tests set. It runs before each named step.
	point func(ctx context.Context, step string) error

	// open is true between Open and Close. id is that of the last Open.
	open bool
	id   sinks.Identity

	// session is the one connection, or nil. broken is true if its state is unknown. dialed passes
	// a new session out of the call that made it.
	session *session
	broken  bool
	dialed  chan *session
	// lastFiles are the files of the last session, or nil. They outlast Close.
	lastFiles *filePair
}

// session is one connection. It is a [sqlsink.FileTx].
type session struct {
	cfg  *Config
	db   *sql.DB
	conn *sql.Conn
	// files are the files that the connection has open.
	files filePair
	// prepared holds the tables of the open transaction.
	prepared []*table
	// tried holds the tables and columns that widen has left alone.
	tried map[[2]string]bool
}

// New checks cfg, and its SQL as far as possible without a database. It touches nothing outside
// the process. The error joins a *sinks.SettingError for each problem.
func New(cfg Config) (*Sink, error) {
	s, err := build(cfg)
	if err != nil {
		return nil, err
	}
	return s, nil
}

// build fills in the defaults of cfg and checks it. Even with an error, the sink has as much of
// the table as it understood.
func build(cfg Config) (*Sink, error) {
	var errs []error
	cfg.Mode = cmp.Or(cfg.Mode, Insert)
	if cfg.Path == "" {
		errs = append(errs, sqlsink.Bad("path", "%w", setting.ErrRequired))
	} else if strings.ContainsRune(cfg.Path, 0) || strings.HasPrefix(cfg.Path, ":") || strings.HasPrefix(cfg.Path, "file:") {
		errs = append(errs, sqlsink.Bad("path", "%q is not a valid file path", cfg.Path))
	} else if path, err := filepath.Abs(cfg.Path); err != nil {
		errs = append(errs, sqlsink.Bad("path", "%w", err))
	} else {
		cfg.Path = path
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler)).With("path", cfg.Path)
	s := &Sink{cfg: cfg, dialed: make(chan *session, 1)}
	var err error
	s.shared, err = sqlsink.New(sqlsink.Config{
		Dialect: dialect{s}, Mapper: cfg.Mapper, Logger: cfg.Logger, Neighbours: cfg.Neighbours, Audited: cfg.Audited,
		Target: sqlsink.Target{
			Table: cfg.Table, Mode: cfg.Mode, Key: cfg.Key, Update: cfg.Update, Types: cfg.Types,
			Truncates: cfg.truncates, MergeTables: cfg.mergeTables,
			Create: cfg.Create, AddColumns: cfg.AddColumns, AddColumnsStated: cfg.AddColumnsStated, DeleteOnNil: cfg.DeleteOnNil,
			SoftDelete: cfg.SoftDelete, Version: cfg.Version, IgnoreDuplicates: cfg.IgnoreDuplicates, IgnoreEventKey: cfg.IgnoreEventKey,
			Absent: cfg.Absent, Preserve: cfg.Preserve, PrecisionLoss: cfg.PrecisionLoss, SeparateSpellings: cfg.SeparateSpellings,
			Replica: cfg.replica,
		},
	})
	return s, errors.Join(append(errs, err)...)
}

// Open claims the table for the lane and fences lower terms, in one transaction.
func (s *Sink) Open(ctx context.Context, id sinks.Identity) error {
	if !s.open {
		s.id, s.broken = id, true // do not trust the connection of an earlier term
	}
	err := s.shared.Open(ctx, id)
	s.open = s.open || err == nil
	return systemd.OwnSandbox().ExplainWrite(err, filepath.Dir(s.cfg.Path))
}

// Deliver applies one batch, unless it is applied already.
func (s *Sink) Deliver(ctx context.Context, b record.Batch, settle sinks.Settle) error {
	return s.shared.Deliver(ctx, b, settle)
}

// Advanced implements [sinks.Advancer].
func (s *Sink) Advanced(ctx context.Context, next, oldest record.BatchID) error {
	return s.shared.Advanced(ctx, next, oldest)
}

// Warnings implements [sinks.Warner].
func (s *Sink) Warnings() []string { return s.shared.Warnings() }

// NoticeSet gives the gateway the sink's warnings, which it saves in its log.
func (s *Sink) NoticeSet() *notice.Set { return s.shared.NoticeSet() }

// Notices implements [sinks.Notifier].
func (s *Sink) Notices() []string { return s.shared.Notices() }

// UnstoredFields implements [sinks.UnstoredCounter].
func (s *Sink) UnstoredFields() int { return s.shared.UnstoredFields() }

// Watch checks that the path still leads to the database that was opened, and the term.
func (s *Sink) Watch(ctx context.Context) error {
	if !s.open {
		return sinks.ErrNotOpen
	}
	if err := s.shared.ReleaseTables(ctx); err != nil {
		return err
	}
	if s.session == nil || s.broken {
		return nil // the next attempt checks
	}
	ses := s.session
	return explain(s.do(ctx, "", func() error {
		if err := ses.CheckFile(); err != nil {
			return err
		}
		if err := s.shared.CheckTerm(uncancelled(), ses); err != nil {
			return err
		}
		return s.shared.RefreshNotices(uncancelled(), ses)
	}))
}

// Destination returns the real path of the file and the name of the table.
func (s *Sink) Destination() string { return destinationOf(s.cfg.Path, s.cfg.Table) }

// destinationOf puts the table in lower case, because SQLite ignores the case of ASCII letters.
func destinationOf(path, table string) string {
	path, _ = filepath.Abs(path) // fails only without a working directory, which New reports
	return "sqlite:" + dirs.RealPath(path) + "#" + sqlsink.LowerASCII(table)
}

// Close closes the database. It waits at most a second for a call that hangs.
func (s *Sink) Close() error {
	s.open = false
	ctx, cancel := context.WithTimeout(context.Background(), closeWait)
	defer cancel()
	return errors.Join(s.disconnect(ctx), s.shared.Close())
}

// do runs op, and returns when ctx ends even if op hangs. So op must own what it touches. An
// abandoned op rolls back its own transaction. Otherwise it would hold the database's only write
// lock until the next attempt.
func (s *Sink) do(ctx context.Context, step string, op func() error) error {
	point, ses := s.point, s.session
	return s.stubborn.Do(ctx, func() error {
		if point != nil && step != "" {
			if err := point(ctx, step); err != nil {
				return err
			}
		}
		err := op()
		if ses != nil && ctx.Err() != nil {
			_ = ses.exec("ROLLBACK") // fails harmlessly if no transaction is open
		}
		return err
	})
}

// ForgetsBatches implements sinks.Forgetter.
func (*Sink) ForgetsBatches() {}

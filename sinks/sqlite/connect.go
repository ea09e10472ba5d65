package sqlite

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"time"

	"modernc.org/sqlite"

	"forebay/internal/base/dirs"
	"forebay/internal/base/retry"
	"forebay/sinks"
)

// uncancelled is the context of the statements that run inside do. do itself watches the caller's
// context. A statement that can be cancelled would cost a goroutine each time.
func uncancelled() context.Context { return context.Background() }

// openDB returns a database with exactly one connection. Nothing is opened yet.
func openDB(dsn string) (*sql.DB, error) {
	connector, err := sqlite.NewConnector(dsn)
	if err != nil {
		return nil, fmt.Errorf("parsing the database name: %w", err)
	}
	db := sql.OpenDB(connector)
	db.SetMaxOpenConns(1)
	return db, nil
}

// dial opens the file and sets the pragmas for durability and memory. If it fails, it closes what
// it opened.
func dial(cfg *Config, create bool) (_ *session, err error) {
	path, mode := cfg.Path, "rw"
	if create {
		mode = "rwc"
	}
	u := url.URL{Scheme: "file", Path: path, RawQuery: "mode=" + mode}
	db, err := openDB(u.String())
	if err != nil {
		return nil, err
	}
	ses := &session{cfg: cfg, db: db}
	defer func() {
		if err != nil {
			ses.close()
		}
	}()
	if ses.conn, err = db.Conn(uncancelled()); err != nil {
		return nil, err
	}
	for _, pragma := range []string{
		fmt.Sprintf("busy_timeout = %d", lockSlice.Milliseconds()),
		fmt.Sprintf("cache_size = -%d", cacheKiB),
		fmt.Sprintf("journal_size_limit = %d", walLimit),
		// In WAL mode EXTRA equals FULL: each commit syncs the WAL. On a file system without WAL,
		// EXTRA also syncs the directory after the journal is removed.
		"synchronous = EXTRA",
		"fullfsync = ON", // on macOS a plain fsync does not reach the disk
	} {
		if _, err := ses.conn.ExecContext(uncancelled(), "PRAGMA "+pragma); err != nil {
			return nil, err
		}
	}
	var journal string
	if err := ses.conn.QueryRowContext(uncancelled(), "PRAGMA journal_mode = WAL").Scan(&journal); err != nil {
		return nil, err
	}
	if journal == "off" || journal == "memory" {
		return nil, sinks.Permanent(fmt.Errorf("the database is still in journal mode %q, which is not crash-safe: move the database to a local file system", journal))
	}
	if err := ses.keepSideFiles(); err != nil {
		return nil, err
	}
	ses.files.path = dirs.RealPath(path)
	ses.files.db, err = os.Stat(path)
	return ses, err
}

// keepSideFiles keeps the emptied -wal file and the -shm file when the connection closes. Without
// them, a reader that may not write the directory cannot open a database in WAL mode.
func (ses *session) keepSideFiles() error {
	return ses.raw(func(c driver.Conn) error {
		control, ok := c.(sqlite.FileControl)
		if !ok {
			return errors.New("the SQLite driver does not implement FileControl")
		}
		_, err := control.FileControlPersistWAL("main", 1)
		return err
	})
}

// close rolls back and releases everything. It ignores errors, because it keeps nothing
// uncommitted anyway.
func (ses *session) close() {
	ses.unprepare()
	if ses.conn != nil {
		_, _ = ses.conn.ExecContext(uncancelled(), "ROLLBACK")
		ses.clearStrayWAL()
		_ = ses.conn.Close()
	}
	_ = ses.db.Close()
	ses.files.holdStrayWAL()
}

// raw calls f with the driver's own connection.
func (ses *session) raw(f func(driver.Conn) error) error {
	return ses.conn.Raw(func(c any) error { return f(c.(driver.Conn)) })
}

func (ses *session) exec(query string, args ...any) error {
	_, err := ses.conn.ExecContext(uncancelled(), query, args...)
	return err
}

// CheckFile fails if the path no longer leads to the open file. Rows that are written into a
// removed file are lost.
func (ses *session) CheckFile() error {
	now, err := os.Stat(ses.cfg.Path)
	if errors.Is(err, fs.ErrNotExist) || (err == nil && !os.SameFile(now, ses.files.db)) {
		return errMoved
	}
	return err
}

// connect opens a session, unless the sink has a usable one.
func (s *Sink) connect(ctx context.Context) error {
	if s.session != nil && !s.broken {
		return nil
	}
	if err := s.disconnect(ctx); err != nil {
		return err
	}
	gone := s.id.Unclaimed("there is no database file at " + s.cfg.Path)
	path, create, reopen, dialed := s.cfg.Path, s.cfg.Create && !s.open && gone == nil, s.open, s.dialed
	last := s.lastFiles
	err := s.retryWhileBusy(ctx, "connect", func() error {
		if _, err := os.Stat(path); !create && errors.Is(err, fs.ErrNotExist) {
			if reopen {
				return errMoved
			}
			if gone != nil {
				return gone
			}
			return fmt.Errorf("database file %s does not exist and create = false", path)
		}
		if err := last.refuseStrayWAL(); err != nil {
			return err
		}
		ses, err := dial(&s.cfg, create)
		if err == nil {
			dialed <- ses // never blocks: disconnect has emptied the channel
		}
		return err
	})
	s.adoptSession()
	return err
}

// adoptSession takes the session that a dial has made, even if that call was abandoned.
func (s *Sink) adoptSession() {
	select {
	case s.session = <-s.dialed:
	default:
	}
}

// disconnect closes the session and rolls back any open transaction.
func (s *Sink) disconnect(ctx context.Context) error {
	if err := s.stubborn.Wait(ctx); err != nil {
		return fmt.Errorf("closing the database: %w", err)
	}
	s.adoptSession()
	ses := s.session
	s.session, s.broken = nil, false
	if ses == nil {
		return nil
	}
	if ses.files.wal != nil {
		s.lastFiles = &ses.files
	}
	return s.do(ctx, "", func() error { ses.close(); return nil })
}

// drop gives up the session after an error of unknown effect. The next call makes a new one. drop
// ignores its own error, because the caller reports the first one.
func (s *Sink) drop(ctx context.Context) {
	s.broken = true
	if s.stubborn.Hung() {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeWait)
	defer cancel()
	_ = s.disconnect(ctx)
}

// begin starts a write transaction.
func (s *Sink) begin(ctx context.Context) error {
	ses := s.session
	return s.retryWhileBusy(ctx, "begin", func() error {
		defer ses.files.noteWAL()
		return ses.exec("BEGIN IMMEDIATE")
	})
}

// retryWhileBusy wraps Sink.do for a step that needs a lock of the database. It retries for at
// most lockWait.
func (s *Sink) retryWhileBusy(ctx context.Context, step string, op func() error) error {
	until := time.Now().Add(lockWait)
	for {
		err := s.do(ctx, step, op)
		if !busy(err) || time.Now().After(until) {
			return err
		}
		if retry.Sleep(ctx, lockPause) != nil {
			return errors.Join(err, context.Cause(ctx))
		}
	}
}

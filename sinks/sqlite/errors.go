package sqlite

import (
	"errors"
	"fmt"
	"strings"

	driver "modernc.org/sqlite"
	lib "modernc.org/sqlite/lib"

	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

// errMoved means that the file at the path is not the one that was opened.
var errMoved = errors.New("the database file was moved, removed or replaced while it was open")

// code returns SQLite's primary result code, or 0 if err is not from SQLite.
func code(err error) int { return extendedCode(err) & 0xff }

func extendedCode(err error) int {
	if e, ok := errors.AsType[*driver.Error](err); ok {
		return e.Code()
	}
	return 0
}

// isRowError tells whether err concerns only one row. The transaction stays open, and other rows
// may succeed.
func isRowError(err error) bool {
	switch code(err) {
	case lib.SQLITE_CONSTRAINT, lib.SQLITE_MISMATCH, lib.SQLITE_TOOBIG:
		return true
	}
	return false
}

func busy(err error) bool {
	return code(err) == lib.SQLITE_BUSY || code(err) == lib.SQLITE_LOCKED
}

// asMisfit marks an error with which SQLite has rejected a statement.
func asMisfit(err error) error {
	if code(err) == lib.SQLITE_ERROR {
		return sqlsink.Misfit.Mark(bare(err))
	}
	return err
}

// bare strips the driver's prefix and code from SQLite's message.
func bare(err error) error {
	var e *driver.Error
	if !errors.As(err, &e) {
		return err
	}
	msg := strings.TrimPrefix(strings.TrimPrefix(e.Error(), "SQL logic error: "), "constraint failed: ")
	return &bareError{msg: strings.TrimSuffix(msg, fmt.Sprintf(" (%d)", e.Code())), err: err}
}

type bareError struct {
	msg string
	err error
}

func (w *bareError) Error() string { return w.msg }
func (w *bareError) Unwrap() error { return w.err }

// explain classifies an error and adds advice for the operator. An error is temporary if it can be
// cured while the gateway runs, such as a full disk, missing rights, a lock or a failing disk. It
// is permanent if no attempt can ever succeed.
func explain(err error) error {
	if err == nil || sinks.IsPermanent(err) {
		return err
	}
	if errors.Is(err, errMoved) {
		return sinks.Reopen(fmt.Errorf("%w; the sink will reopen the database and check it again", err))
	}
	switch code(err) {
	case lib.SQLITE_FULL:
		return fmt.Errorf("the disk is full; the batch will be retried until space is available: %w", bare(err))
	case lib.SQLITE_BUSY, lib.SQLITE_LOCKED:
		return fmt.Errorf("another connection holds the database lock; the batch will be retried: %w", bare(err))
	case lib.SQLITE_READONLY:
		return fmt.Errorf("the database is read-only: the user that runs Forebay needs write permission on the file and its directory: %w", bare(err))
	case lib.SQLITE_CANTOPEN, lib.SQLITE_PERM, lib.SQLITE_AUTH:
		return fmt.Errorf("cannot open the database: its directory must exist and be writable by the user that runs Forebay: %w", bare(err))
	case lib.SQLITE_CORRUPT:
		return sinks.Permanent(fmt.Errorf("the database is corrupt: stop the gateway, save a copy of the file, "+
			"and then restore it from a backup or repair it with the .recover command of sqlite3: %w", bare(err)))
	case lib.SQLITE_NOTADB:
		return sinks.Permanent(fmt.Errorf("the file is not a SQLite database: move it elsewhere, or %s: %w", sinks.Elsewhere("table or file"), bare(err)))
	case lib.SQLITE_IOERR:
		return fmt.Errorf("disk I/O failed; the batch will be retried: %w", bare(err))
	case lib.SQLITE_NOLFS, lib.SQLITE_FORMAT:
		return sinks.Permanent(bare(err))
	case 0:
		return err
	}
	return bare(err)
}

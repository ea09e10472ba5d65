package logfile

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"forebay/internal/base/dirs"
)

// ErrInUse says that another process, or another Log of this one, holds the
// directory. Trying again later may help.
var ErrInUse = errors.New("log directory is in use")

// CorruptError is damage: acknowledged bytes differ from what was written. The code that found it
// has changed nothing.
type CorruptError struct {
	// Dir is the log's directory. Segment is the damaged file, relative to Dir.
	Dir, Segment string
	// Offset is the byte in Segment at which the damage shows, or -1.
	Offset int64
	// Index is the entry that should be there, or 0 if the damage concerns no entry.
	Index uint64
	// Expected and Found say what should be there, and what is.
	Expected, Found string
	// Err is the system's error if the bytes could not be read.
	Err error
}

// Describe says where the damage is and what it is.
func (e *CorruptError) Describe() string {
	where := filepath.Join(e.Dir, e.Segment)
	if e.Offset >= 0 {
		where += fmt.Sprintf(" at byte %d", e.Offset)
	}
	if e.Index > 0 {
		where += fmt.Sprintf(", entry %d", e.Index)
	}
	return fmt.Sprintf("%s: expected %s, found %s", where, e.Expected, e.Found)
}

// Summary is Error without the advice.
func (e *CorruptError) Summary() string { return "log is damaged: " + e.Describe() }

// Error names the damage and what to do about it.
func (e *CorruptError) Error() string {
	return e.Summary() + "; nothing was changed. Run `forebay wal verify` to list all damage " +
		`and the repair options (see "The log is damaged" in ops/RUNBOOK.md)`
}

// Unwrap returns the system's error, if there is one.
func (e *CorruptError) Unwrap() error { return e.Err }

// ReadError classifies a failed read of a file that should exist. off is -1 if the open failed.
//
// A missing file or an unreadable disk is damage. Other errors, such as too many open files or no
// permission, say nothing about the file. They are passed on, and nothing is repaired for them.
func (p Paths) ReadError(file string, off int64, index uint64, err error) error {
	if !dirs.Unreadable(err) && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("reading %s (the file was not changed): %w", filepath.Join(p.Dir, file), err)
	}
	return &CorruptError{Dir: p.Dir, Segment: file, Offset: off, Index: index, Expected: "readable bytes", Found: err.Error(), Err: err}
}

// VersionError says that the log was written by a newer version. Nothing was touched.
type VersionError struct {
	File           string
	Version, Known uint32
}

// Error names the file and both versions.
func (e *VersionError) Error() string {
	return fmt.Sprintf("%s has format version %d, but this version of Forebay supports format versions up to %d: "+
		"run a newer version of Forebay; nothing was changed", e.File, e.Version, e.Known)
}

// Torn is a tail that was never acknowledged: the part of the last write that a kill or a power
// cut left. It is not damage, and the next open cuts it off.
type Torn struct {
	// Segment is the last segment, relative to the log's directory.
	Segment string
	// Offset and Bytes give the tail's position and length. Index is the entry that it began.
	Offset, Bytes int64
	Index         uint64
	// Expected and Found say what is wrong with the tail's first frame.
	Expected, Found string
}

// Error describes the tail.
func (t *Torn) Error() string {
	return fmt.Sprintf("torn tail of %d bytes in %s at byte %d, entry %d: expected %s, found %s; this data was never acknowledged, and the next start truncates it",
		t.Bytes, t.Segment, t.Offset, t.Index, t.Expected, t.Found)
}

// ErrUnfinished says that a repair or an import has begun and has not ended. The log does not open
// until `forebay wal repair` has completed it.
var ErrUnfinished = errors.New("a repair of the log was interrupted: run `forebay wal repair` to complete it")

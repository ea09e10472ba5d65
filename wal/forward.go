package wal

import (
	"io"
	"time"

	"forebay/internal/storage/logfile"
	"forebay/internal/storage/repair"
)

// This file forwards the names that this package exports for internal/storage/logfile and
// internal/storage/repair. The originals have the full documentation.

// The formats, the file layer and their errors.
type (
	// Files is the file layer under the log. The default is the operating system.
	Files = logfile.Files
	// File is one open file of Files.
	File = logfile.File
	// CorruptError is damage: acknowledged bytes differ from what was written.
	CorruptError = logfile.CorruptError
	// VersionError says that a newer version wrote the log.
	VersionError = logfile.VersionError
	// Torn is a tail that was never acknowledged. The next Open cuts it off.
	Torn = logfile.Torn
)

// MaxEntry is the largest entry, extensions and data together, in bytes.
const MaxEntry = logfile.MaxEntry

// Reading a log without owning it.
type (
	// Reader reads the log of a stopped or a running node.
	Reader = repair.Reader
	// SegmentInfo describes one segment.
	SegmentInfo = repair.SegmentInfo
	// Entry is one entry and its position.
	Entry = repair.Entry
	// Run is a range of entries, both ends included.
	Run = repair.Run
	// Progress says how far Reader.Verify is.
	Progress = repair.Progress
	// Report is the result of Reader.Verify.
	Report = repair.Report
	// Scrubbed is the result of Reader.Scrub.
	Scrubbed = repair.Scrubbed
	// Export is an export that was read and found whole.
	Export = repair.Export
	// ExportWriter writes an export.
	ExportWriter = repair.ExportWriter
)

// Changing a stopped log.
type (
	// Held is a stopped log whose lock this process holds.
	Held = repair.Held
	// Amendment tells Held.Amend which entries stay.
	Amendment = repair.Amendment
	// Patched is the result of Held.Patch.
	Patched = repair.Patched
	// Mending tells Held.Mend where to get entries.
	Mending = repair.Mending
	// Mended is the result of Held.Mend.
	Mended = repair.Mended
	// Lost is a range of entries that Held.Mend asks for.
	Lost = repair.Lost
	// Extent is the range of a leader's log.
	Extent = repair.Extent
	// DifferentError refuses an entry that differs from the one that the log lost.
	DifferentError = repair.DifferentError
)

var (
	// ErrInUse says that another process, or another Log of this one, holds the directory.
	ErrInUse = logfile.ErrInUse
	// ErrUnfinished says that a repair has begun and has not ended.
	ErrUnfinished = logfile.ErrUnfinished
	// ErrChanged says that the log was cut or reset while a Reader read it.
	ErrChanged = repair.ErrChanged
	// ErrExport says that a file is not a whole export.
	ErrExport = repair.ErrExport
	// ErrNotWhole refuses a repair that would keep a damaged entry.
	ErrNotWhole = repair.ErrNotWhole
	// ErrNoEnd says that neither the log nor a leader tells where the log ended.
	ErrNoEnd = repair.ErrNoEnd
)

// Inspect returns a Reader of the log in dir. It takes no lock and changes nothing.
func Inspect(dir string) (*Reader, error) { return repair.Inspect(dir) }

// Hold takes the lock of the stopped log in dir. It waits at most wait for the lock.
func Hold(dir string, wait time.Duration) (*Held, error) { return repair.Hold(dir, wait) }

// NewExport begins an export of the log logID. An unknown logID is zero.
func NewExport(w io.Writer, logID [16]byte) (*ExportWriter, error) {
	return repair.NewExport(w, logID)
}

// OpenExport reads and checks the export in path.
func OpenExport(path string) (*Export, error) { return repair.OpenExport(path) }

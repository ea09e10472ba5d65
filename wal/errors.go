package wal

import (
	"errors"
	"fmt"
)

var (
	// ErrClosed is returned by every operation after Close.
	ErrClosed = errors.New("log is closed")
	// ErrStalled says that a store or a read took longer than Config.StallTimeout. A write may
	// still reach the disk, so the process must end.
	ErrStalled = errors.New("disk operation is stalled")
	// ErrOutOfOrder refuses entries whose index or term does not follow the last entry. Nothing
	// was written.
	ErrOutOfOrder = errors.New("entry is out of order")
	// ErrTooLarge refuses an entry over MaxEntry. Nothing was written.
	ErrTooLarge = errors.New("entry is too large")
	// ErrApplied refuses to delete applied entries from the end. Nothing was deleted.
	ErrApplied = errors.New("cannot truncate entries that have already been applied")
	// ErrRange refuses to delete from the middle of the log. Nothing was deleted.
	ErrRange = errors.New("cannot delete a range from the middle of the log")
)

// FailedError is the first failed write, sync or removal. The log takes nothing more until it is
// opened again. It wraps the system's error, so errors.Is(err, syscall.ENOSPC) detects a full
// disk.
type FailedError struct {
	// Op names the operation, such as "appending". Path names the file or directory.
	Op, Path string
	Err      error
}

// Error says what failed and that the log stays closed to writes.
func (e *FailedError) Error() string { return fmt.Sprintf("%s: %v", e.Context(), e.Err) }

// Context is the text of Error without the cause.
func (e *FailedError) Context() string {
	return fmt.Sprintf("%s failed for %s, so the log rejects all writes until it is reopened", e.Op, e.Path)
}

// Unwrap returns the system's error.
func (e *FailedError) Unwrap() error { return e.Err }

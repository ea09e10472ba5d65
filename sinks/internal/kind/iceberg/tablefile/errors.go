package tablefile

import (
	"errors"
	"fmt"
	"io/fs"

	"forebay/internal/record"
	"forebay/sinks"
)

// ReadError identifies a file that could not be read.
type ReadError struct {
	Location string
	err      error
}

// NewReadError returns a [ReadError] that wraps err.
func NewReadError(location string, err error) error { return &ReadError{location, err} }

func (e *ReadError) Unwrap() error { return e.err }

func (e *ReadError) Error() string {
	if errors.Is(e.err, fs.ErrNotExist) {
		return fmt.Sprintf("file %s does not exist. If its snapshot has just expired, a retry will succeed; otherwise the table is damaged", sinks.Private(e.Location))
	}
	cause := e.err.Error()
	// The store's error may repeat the location, which contains partition values.
	if partitionFolder(e.Location) != "" {
		cause = sinks.Private(cause)
	}
	return fmt.Sprintf("reading %s: %s", sinks.Private(e.Location), cause)
}

// Redact marks the whole text of an error as private, because the error may name a partition, and a
// partition's name contains the data of records.
func Redact(err error) error { return &privateError{err} }

type privateError struct{ err error }

func (e *privateError) Error() string { return record.Private(e.err.Error()) }
func (e *privateError) Unwrap() error { return e.err }

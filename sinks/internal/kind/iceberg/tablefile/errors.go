package tablefile

import (
	"errors"
	"fmt"
	"io/fs"

	"forebay/internal/record"
	"forebay/sinks"
)

// ReadError says which file could not be read.
type ReadError struct {
	Location string
	err      error
}

func NewReadError(location string, err error) error { return &ReadError{location, err} }

func (e *ReadError) Unwrap() error { return e.err }

func (e *ReadError) Error() string {
	if errors.Is(e.err, fs.ErrNotExist) {
		return fmt.Sprintf("file %s does not exist. If its snapshot has just expired, a retry will succeed; otherwise the table is damaged", sinks.Private(e.Location))
	}
	cause := e.err.Error()
	if PartitionFolder(e.Location) != "" { // a store's error may repeat the location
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

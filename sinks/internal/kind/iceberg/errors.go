package iceberg

import (
	"errors"
	"fmt"
	"io/fs"

	"forebay/internal/record"
	"forebay/sinks"
)

// fileError says which file could not be read.
type fileError struct {
	location string
	err      error
}

func readError(location string, err error) error { return &fileError{location, err} }

func (e *fileError) Unwrap() error { return e.err }

func (e *fileError) Error() string {
	if errors.Is(e.err, fs.ErrNotExist) {
		return fmt.Sprintf("file %s does not exist. If its snapshot has just expired, a retry will succeed; otherwise the table is damaged", sinks.Private(e.location))
	}
	cause := e.err.Error()
	if partitionFolder(e.location) != "" { // a store's error may repeat the location
		cause = sinks.Private(cause)
	}
	return fmt.Sprintf("reading %s: %s", sinks.Private(e.location), cause)
}

// redact marks the whole text of an error as private, because the error may name a partition, and a
// partition's name contains the data of records.
func redact(err error) error { return &privateError{err} }

type privateError struct{ err error }

func (e *privateError) Error() string { return record.Private(e.err.Error()) }
func (e *privateError) Unwrap() error { return e.err }

package record

import "sync/atomic"

// UnexplainedError is an error of a server that a record may cause, or an outage. Deliver returns
// it, wrapped or not, only before settle. If it repeats, the sink gets batches with a [Trial].
type UnexplainedError struct {
	Err error
	// Records lists those that have failed, in order, if the server answers for each record.
	Records []Refusal
	// OthersPassed is true if the server took other records in the response that failed Records.
	OthersPassed bool
}

func (e *UnexplainedError) Error() string { return e.Err.Error() }
func (e *UnexplainedError) Unwrap() error { return e.Err }

// Trial marks an attempt that only finds out whether the server takes some records. It reads a
// part of the batch, and perhaps one record of a later batch. Its settle always fails. The sink
// must let the server check each record before it calls settle.
type Trial struct {
	// Unsent counts the records that the sink has neither sent nor refused nor filtered out, such
	// as those that the server has from an earlier attempt.
	Unsent atomic.Int64
}

// Presence says whether an attempt delivers a record.
type Presence uint8

// The presences.
const (
	// Included records are those of Batch.Read.
	Included Presence = iota
	// Excluded records have a refusal in the log.
	Excluded
	// Withheld records are left out of a [Trial], and come with a later attempt.
	Withheld
)

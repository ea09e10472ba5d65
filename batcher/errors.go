package batcher

import (
	"errors"
	"fmt"
	"runtime"

	"forebay/internal/record"
)

// ErrUnknownSink means that no sink of that name is configured.
var ErrUnknownSink = errors.New("no such sink")

// errGone ends the delivery to a sink that an operator has removed.
var errGone = errors.New("the sink was removed")

// BlockedError stops a sink at a record that it refuses. The sink gets it from settle and returns
// it, wrapped or not.
type BlockedError struct {
	Batch record.BatchID
	// First is the first of Count refused records.
	First record.Refusal
	Count int
	// Cause says why the records could not be parked or dropped. It is nil under the policy Block.
	Cause error
}

func (e *BlockedError) Error() string {
	text := fmt.Sprintf("record %s/%d@%d of batch %s was refused: %s",
		e.First.Topic, e.First.Partition, e.First.Offset, record.ShortBatch(e.Batch), e.First.Reason)
	if e.Count > 1 {
		text += fmt.Sprintf(" (and %d more)", e.Count-1)
	}
	if e.Cause != nil {
		text += fmt.Sprintf("; it could not be excluded from the batch: %v", e.Cause)
	}
	return text
}

func (e *BlockedError) Unwrap() error { return e.Cause }

// PanicError is a panic in a sink's code. It is a permanent failure of that sink, because the
// sink's state is unknown afterwards.
type PanicError struct {
	Value any
	Stack []byte
}

// Error marks the panic's value as private, because it may hold a record. Errors of the Go runtime
// hold none and are not marked.
func (e *PanicError) Error() string {
	text := fmt.Sprint(e.Value)
	if _, ok := e.Value.(runtime.Error); !ok {
		text = record.Private(text)
	}
	return "the sink's code panicked: " + text
}

// Permanent stops the sink until an operator resumes it.
func (e *PanicError) Permanent() bool { return true }

// brokenContractError means that a sink reported success although settle had failed.
type brokenContractError struct{ settle error }

func (e *brokenContractError) Error() string {
	return fmt.Sprintf("the sink reported a batch as durable although it had been instructed not to commit it: %v", e.settle)
}

func (e *brokenContractError) Permanent() bool { return true }

// isBug reports whether the sink's code panicked or broke the contract.
func isBug(err error) bool {
	var panicked *PanicError
	var broken *brokenContractError
	return errors.As(err, &panicked) || errors.As(err, &broken)
}

func isReopening(err error) bool {
	var r reopens
	return errors.As(err, &r) && r.Reopens()
}

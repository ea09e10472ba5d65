// Package sinktest is the conformance test suite that every sink must pass. To run it, a sink's
// test describes the sink in a [Harness] and calls [Run].
// Each test case uses its own destination. The case opens and closes Sink instances on that
// destination to simulate different processes, nodes and terms, and finally checks what a consumer
// of the destination would see.
package sinktest

import (
	"errors"
	"testing"

	"forebay/sinks"
)

// Harness holds one empty destination and describes its sink.
type Harness struct {
	// Kind is the kind of the sink. The suite checks that the sink keeps the kind's guarantee.
	Kind sinks.Kind
	// Make returns a new, unopened sink on the destination, as a fresh process would have it.
	// Variant 0 has the usual settings. Each other variant changes something that an operator may
	// change between two attempts: format, compression, mapping or encoding.
	Make func(t testing.TB, variant int) sinks.Sink
	// Variants is the number of variants, at least 1.
	Variants int
	// Read returns what a consumer sees, in the consumer's order.
	Read func(t testing.TB) []Seen
	// Leftovers lists everything in the destination that is neither a batch nor the sink's state,
	// such as temporary files. It is nil if there can be none.
	Leftovers func(t testing.TB) []string

	// Points lists, in order, the moments of Deliver at which a fault can be injected. They are
	// those of the first delivery of a batch with records.
	Points []Point
	// Inject arms one fault. It fires the next time that any sink value reaches its point.
	Inject func(f *Fault)

	// Keeps strips from a record what cannot be read back, such as headers that have no column.
	// Nil keeps everything.
	Keeps func(r *sinks.Record)
	// Refused changes a record so that every variant refuses it. It is nil if the sink takes
	// everything.
	Refused func(r *sinks.Record)
	// Poison changes a record, and perhaps the server, so that the record fails with a
	// sinks.UnexplainedError. The sink is open by then. It is nil if no server judges records.
	Poison func(t testing.TB, r *sinks.Record)
	// Takes tells whether variant 0 takes a record unchanged. The sink must refuse any other
	// record. Nil takes everything.
	Takes func(r *sinks.Record) bool

	// Copy makes a backup of the destination while no sink is open. putBack restores it, perhaps
	// while a sink is open. Copy is nil if the destination cannot be restored.
	Copy func(t testing.TB) (putBack func(t testing.TB))
	// TakeAway removes the destination as an unmount does, perhaps while a sink is open. giveBack
	// returns it, and fails the test if anything was written in its place. TakeAway is nil if that
	// cannot happen.
	TakeAway func(t testing.TB) (giveBack func(t testing.TB))

	// OneLane is true if the destination serves only one lane.
	OneLane bool
	// NoOverlap is true if the sink is a sinks.Overlapper, but the settings of variant 0 allow
	// only one batch at a time. See sinks.OverlapSettings.
	NoOverlap bool
	// Fences is true if a lower term is refused once a higher one has opened the destination.
	Fences bool
	// Unclaimed is true if the destination stores no owner, like a pipe. It cannot refuse a
	// foreign one.
	Unclaimed bool
	// MemoryBytes bounds the growth of the heap while a batch of 200 MB is delivered. 0 means 64
	// MiB.
	MemoryBytes uint64
}

// Seen is one batch as a consumer sees it. If the destination does not show a record's batch, all
// records come in one Seen without an ID.
type Seen struct {
	ID      sinks.BatchID
	Records []sinks.Record
}

// Point is a moment between two steps of Deliver.
type Point struct {
	// Name names the step that comes next.
	Name string
	// Durable is true if the batch is durable when the point is reached.
	Durable bool
}

// Kind is the kind of a fault.
type Kind uint8

// Kinds of faults.
const (
	// Fail makes the next step fail with ErrInjected, without an effect.
	Fail Kind = iota + 1
	// Hang makes the next step wait, and then fail without an effect. It waits until Release is
	// closed, or until its context ends if it takes one.
	Hang
	// Crash ends the process. From then on every step of the sink value fails with ErrCrashed and
	// has no effect. The suite abandons the value without Close and calls Make. The new value must
	// work again.
	Crash
)

// String names a kind, for the names of tests.
func (k Kind) String() string {
	return [...]string{"none", "fail", "hang", "crash"}[k]
}

// Fault is one fault at one point, armed once.
type Fault struct {
	Point string
	Kind  Kind
	// Reached must be closed by the harness when the fault happens.
	Reached chan struct{}
	// Release is closed by the suite when a hung step may go on.
	Release chan struct{}
}

// ErrInjected is the error of a step that fails or hangs.
var ErrInjected = errors.New("injected fault")

// ErrCrashed is the error of every step after a Crash, until the next Make.
var ErrCrashed = errors.New("the process is gone")

// Package sinks defines the contract between Forebay and a destination, and provides the helpers
// that several sinks share.
//
// Each built-in sink is a package below this one, and describes itself with a [Kind]. Package kinds
// lists the built-in sinks. Every sink must pass the test suite in package sinktest. DESIGN.md
// explains how to add a sink.
//
// # Terms
//
// Forebay appends records to a write-ahead log, which consists of one or more lanes. Each lane cuts
// its records into numbered batches, and the lane's leader delivers them. A term is one leader's
// period of leadership, and is identified by a number that only increases.
//
// An attempt is one call to Deliver. After an attempt succeeds, the log records the delivery in a
// done entry, which advances the sink's cursor: the number of the next batch that the sink needs. A
// mark is the evidence of a delivery that an exactly-once sink stores in its destination.
//
// # Optional parts
//
// A sink only has to implement the [Sink] interface. The optional interfaces form five groups:
//
//   - Delivery: [Advancer], [Watcher], [OpenBatchTaker], [Overlapper], [LoopGuard] and
//     [OriginUser].
//   - Ownership: [Claimant], [Inspector], [Sharer], [Adoptable] and [Deduplicator].
//   - Repair: [Forgetter] and [RepeatFinder].
//   - Read-back: [Auditable].
//   - Diagnostics: [Previewer], [Warner], [Notifier] and [UnstoredCounter].
//
// # What a sink receives
//
// A Sink instance serves a single lane. The node creates one instance for each combination of lane
// and configured sink.
//
// The lane's batches are delivered in order, and one at a time unless the sink is an [Overlapper].
// A batch is redelivered until Deliver has returned nil and the log has recorded the done entry. A
// sink must therefore expect the same batch again after any of these events:
//
//   - The sink returns an error, or the attempt times out.
//   - The node crashes at any point, even after the batch has become durable.
//   - The lane's leader changes. The previous leader may not have noticed the change yet.
//   - The sink is paused or the node stops, if the attempt started before the batch was cut.
//
// A redelivered batch has the same ID, Gateway and LogID. It contains the same records in the same
// order, except for the records whose refusal has been settled. However, the operator may have
// changed the mapping, the format or the routing in the meantime, so a sink must recognize a batch
// by its number and never by its content.
//
// Batch numbers increase, but are not always consecutive. A sink that gathers batches receives a
// run of them as a single batch, which has the number of the last batch in the run. Each batch
// therefore continues from the sink's cursor, which is not necessarily the preceding number.
//
// A sink reads a batch as a stream, and may read it any number of times. A record, its slices and
// the row that a mapping produces from it are valid only during the callback that receives the
// record.
//
// # What a sink must guarantee
//
//   - Durability. Deliver may return nil only when the batch would survive a power failure, to the
//     extent that the destination can guarantee that. For example, files and their directory
//     entries have been synced, a transaction has been committed durably, or a quorum has
//     acknowledged the write.
//   - Exactly-once delivery, by name or by ledger. By name, each file or object is named after its
//     batch and is never rewritten. By ledger, the batch's number is stored in the same transaction
//     as its records. In both cases, a batch is identified by its Gateway, LogID, lane and sequence
//     number. A kind that supports neither method declares [AtLeastOnce], and a configuration that
//     requests a stronger guarantee is rejected.
//   - Fencing, if the destination can enforce it. After a term has opened the destination, any
//     lower term with the same LogID must fail with [ErrFenced].
//   - Empty batches. A batch is delivered even if it contains no records for the sink. It must be
//     invisible to consumers, but an exactly-once sink must still store a mark for it, unless the
//     sink calls Batch.Unmarked. A kind that sets [Kind.OmitsEmptyBatches] receives few such
//     batches.
//   - Detection of changed destinations. Before it writes, the sink must detect that its
//     destination was restored, emptied, unmounted or replaced. [Identity] specifies what the
//     destination is expected to contain.
//   - Bounded memory. Memory use may depend on the size of the largest record, but not on the size
//     of the batch.
//
// # The steps of a delivery
//
//  1. Check whether the destination already contains the batch, in any format. If it does, make the
//     batch durable, because the earlier attempt may have crashed before it synced. Then return nil
//     without calling settle, because the earlier attempt has already settled its refusals.
//  2. Read the batch and apply the mapping. Prepare the output where consumers cannot see it, such
//     as in a temporary file or an open transaction. Collect the records that the destination
//     cannot accept in a [Refusals].
//  3. Call settle exactly once, with the refusals in order, or with nil if there are none. If
//     settle fails, discard the prepared output and return the error unchanged. If settle succeeds,
//     the refusals are recorded permanently, and later reads of this batch omit the refused
//     records.
//  4. Make the batch durable and visible in a single atomic, fenced step.
//
// A kind that sets [Kind.WritesFirst] instead writes to the destination in step 2, in pieces that
// are safe to repeat. It writes in every attempt, and calls settle afterward.
//
// # Errors
//
//   - Errors are temporary by default. The batcher, which calls Deliver, backs off and retries the
//     same batch indefinitely. Examples are a full disk, a missing permission and an unreachable
//     server, all of which an operator can fix while the gateway is running.
//   - Wrap an error with [Permanent] if retrying cannot succeed. Examples are a missing table that
//     the sink is not allowed to create, a fenced term, and a destination that has a different
//     owner. The sink then stops and reports the error, while other sinks continue. Invalid
//     credentials may be treated as temporary, because secrets are reloaded.
//   - A record that the destination cannot accept must not cause Deliver to fail. Instead, the sink
//     refuses the record through settle, and the configured policy determines whether to block the
//     sink, park the record, drop it or send it to another sink. If the policy is to block, settle
//     returns an error.
//   - An [UnexplainedError] is a temporary error that may have been caused by a record. If it
//     recurs, the batcher delivers parts of the batch as a [Trial], for which settle always fails,
//     until it has identified the record.
//
// An error message should state what failed, where it failed, and what the operator can do about
// it.
//
// # Lifecycle and concurrency
//
// Creating a sink validates its settings, and must not access anything outside the process. Open
// claims the destination for the lane, and is called once before the first Deliver of a term. After
// Close, Open may be called again, for the same term or a later one.
//
// Only one goroutine uses a Sink instance at a time, unless the sink is an [Overlapper]. However,
// instances that belong to other lanes or to deposed leaders may access the same destination
// concurrently.
//
// Every method must return promptly after its context is canceled, even if the destination hangs.
// If a method abandons a blocked system call in order to return, that system call must finish
// before the sink accesses the destination again. [Stubborn] implements both requirements.
package sinks

import (
	"context"
	"errors"

	"forebay/internal/record"
)

// Guarantee specifies how many times a record may be delivered.
type Guarantee uint8

// These are the guarantees, from weakest to strongest.
const (
	AtMostOnce Guarantee = iota + 1
	AtLeastOnce
	ExactlyOnce
)

// String returns the name of the guarantee as it is written in the configuration file.
func (g Guarantee) String() string {
	switch g {
	case AtMostOnce:
		return "at-most-once"
	case AtLeastOnce:
		return "at-least-once"
	case ExactlyOnce:
		return "exactly-once"
	}
	return "unknown"
}

// ParseGuarantee parses the name of a guarantee as it is written in the configuration file.
func ParseGuarantee(s string) (Guarantee, error) {
	for g := AtMostOnce; g <= ExactlyOnce; g++ {
		if g.String() == s {
			return g, nil
		}
	}
	return 0, errors.New(`must be "at-most-once", "at-least-once" or "exactly-once"`)
}

// Identity identifies who is opening a destination, and describes what the log has recorded about
// that destination.
type Identity struct {
	Gateway string
	LogID   string
	Sink    string
	Node    string
	// Lane and Term identify the leader that is opening the sink.
	Lane uint32
	Term uint64
	// Next is the sink's cursor. All batches below it have been delivered.
	Next BatchID
	// Newest is the most recently cut batch, so this log cannot have delivered a later one. Its Seq
	// is 0 before the first cut.
	Newest BatchID

	// Claimed is true if this sink has delivered to its destination before. A destination without
	// an owner is then not the expected one, and Open must return [ErrAbsent].
	Claimed bool
	// New is true if the log has never opened a destination for this sink. Any marks for the lane
	// then belong to an earlier sink, and Open may delete them if their records no longer exist.
	New bool
	// Held is the batch number below which the destination's marks must cover every batch. If a
	// mark is missing, Open must return a [LacksError]. A value of 0 disables this check.
	Held uint64
	// Accepted is true if an operator has accepted the loss of missing batches. It disables the
	// checks for Claimed and Held.
	Accepted bool
	// Generation is the number of times that the destination has been moved. Open must store it if
	// the stored generation is lower.
	Generation uint64
	// Was is the sink's previous name, or empty if there is none. Open must take over a destination
	// whose owner has that name.
	Was string
	// Forget instructs a [Forgetter] to lower its mark to Next, because an operator has rewound the
	// sink.
	Forget bool
	// Redelivers is set in the opening that resumes a rewind or a backfill. The sink will receive the
	// records of all batches from Redelivers on again, as far as they still exist. It is 0 if that
	// is not known of any batch, as in a backfill from a given time.
	Redelivers uint64
	// Rewinds increases each time the sink is resumed after a rewind. If the sink sends keys that a
	// server uses for deduplication, it must include Rewinds in those keys. Otherwise, the server
	// would discard the rewound batches as duplicates.
	Rewinds uint64
	// Positions is the text that an [Adoptable] must store if its destination contains no batch at
	// or above Next. If Positions is empty, the sink keeps the stored text, which remains valid
	// only until the mark changes.
	Positions string
	// Unmarked is the first of a range of batches, ending just before Next, that were empty and may
	// have no marks. It is 0 unless the sink has called Batch.Unmarked, or its kind sets
	// OmitsEmptyBatches. Held is not above it. Open must store a mark that covers those batches.
	Unmarked uint64
	// Topics lets a sink with a TopicPattern hand a topic to another gateway, or receive one. It is
	// nil for other sinks, and unless the lane's leader is opening the sink.
	Topics *LaneTopics
}

// Settle records the refusals of an attempt according to the sink's configured policy. If it
// returns nil, the refusals are durable in the log, and the sink may make the batch durable without
// the refused records. Settle may retain the strings in refused, but does not retain the slice.
type Settle = func(ctx context.Context, refused []Refusal) error

// Sink delivers the batches of one lane to a destination. The package comment describes the rules
// that an implementation must follow.
type Sink interface {
	// Open claims the destination for the given identity. It creates anything that is missing, and
	// removes anything that a crash of this lane left behind. It rejects the destination with one
	// of these errors:
	//
	//   - [ErrForeign] if another gateway, log or sink owns the destination.
	//   - [ErrFenced] if a higher term has opened the destination.
	//   - [ErrAhead] if the destination contains more batches than the log has recorded.
	//   - [ErrLacks] if the destination contains fewer batches than the log has recorded.
	//   - [ErrAbsent] if the destination should have an owner but has none.
	Open(ctx context.Context, id Identity) error
	// Deliver makes one batch durable by following the four steps in the package comment. It must
	// reject a batch whose term differs from the term for which the sink was opened.
	// [Identity.CheckBatch] performs that check.
	Deliver(ctx context.Context, b Batch, settle Settle) error
	// Close releases the resources that Open acquired. It must be safe to call after Open has
	// failed.
	Close() error
	// Destination returns a stable fingerprint of the location that the sink writes to. The
	// fingerprint must not contain secrets or depend on the format. No two sinks in a configuration
	// may have the same fingerprint, and an exactly-once sink is permanently bound to its
	// fingerprint. Destination may resolve symbolic links, so it may block if their file system
	// hangs.
	Destination() string
}

// These errors reject a destination as a whole, rather than a record. All of them are permanent.
var (
	// ErrForeign means that another gateway, log or sink owns the destination.
	ErrForeign = errors.New("the destination has a different owner")
	// ErrFenced means that a leader with a higher term has opened the destination.
	ErrFenced = errors.New("the destination is fenced by a leader with a higher term")
	// ErrAhead means that the destination contains batches that the log has not delivered, or has
	// not even cut. The log is older than its output, for example because the data directory was
	// restored from a backup.
	ErrAhead = errors.New("the destination is ahead of the log")
)

// ErrNotOpen is the error that Deliver, Advanced and Watch return when they are called before Open
// or after Close.
var ErrNotOpen = Permanent(errors.New("the sink is not open"))

// Permanent wraps err to report that retrying cannot succeed.
func Permanent(err error) error { return &permanentError{err} }

// IsPermanent reports whether err, or any error that it wraps, was marked by [Permanent].
func IsPermanent(err error) bool { return record.IsPermanent(err) }

type permanentError struct{ err error }

func (e *permanentError) Error() string   { return e.err.Error() }
func (e *permanentError) Unwrap() error   { return e.err }
func (e *permanentError) Permanent() bool { return true }

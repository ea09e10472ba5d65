// Package sinks is the contract between Forebay and a destination. It also has the pieces that
// several sinks share.
//
// Each sink is a folder below this one and describes itself with a [Kind]. Package kinds lists
// them. Every sink passes the suite sinktest. DESIGN.md says how to add a sink.
//
// # Optional parts
//
// A sink needs only the methods of [Sink]. Its optional parts form five groups:
//   - Delivery: [Advancer], [Watcher], [OpenBatchTaker], [Overlapper], [LoopGuard] and [OriginUser].
//   - Ownership: [Claimant], [Inspector], [Sharer], [Adoptable] and [Deduplicator].
//   - Repair: [Forgetter] and [RepeatFinder].
//   - Read-back: [Auditable].
//   - Diagnostics: [Previewer], [Warner], [Notifier] and [UnstoredCounter].
//
// # What a sink is given
//
// A Sink value serves one lane. The node makes one value for each lane and each configured sink.
//
// The lane's batches come in order, one at a time unless the sink is an [Overlapper]. A batch
// comes again until Deliver has returned nil and the log has recorded that in an entry, the
// "done". So a batch comes again after:
//   - an error of the sink, or a timeout,
//   - a crash at any moment, even after the batch became durable,
//   - a change of leader, which the old leader may not have noticed yet,
//   - a pause or a stop, if the attempt began while the batch was open.
//
// A repeated batch has the same ID, Gateway and LogID. It has the same records in the same order,
// except those whose refusal was settled. But the operator may have changed the mapping, the
// format or the routing. So a sink must recognise a batch by its number, never by its records.
//
// Numbers ascend, and may jump. A sink that gathers gets a run of batches as one batch with the
// number of the last. So a batch follows the sink's cursor, and not always the number before it.
//
// A sink reads a batch as a stream, as often as it needs. The record, its slices and the row of a
// mapping are valid only during the callback that gets them.
//
// # What a sink promises
//
//   - Durability. Deliver returns nil only when the batch would survive a power cut, as far as the
//     destination can promise that. Files and their names are synced, a transaction is committed
//     durably, or a quorum has acknowledged the write.
//   - Exactly-once, in one of two ways. By name: a file or object is named after its batch and
//     never written again. By ledger: the batch's number is stored in the same transaction as its
//     records. The key is (Gateway, LogID, lane, sequence). A kind that can do neither declares
//     AtLeastOnce, and the configuration refuses more.
//   - Fencing, if the destination can check it. Once a term has opened the destination, a lower
//     term of the same LogID gets ErrFenced.
//   - Empty batches. A batch without records for the sink is delivered too. A consumer sees
//     nothing of it, but an exactly-once sink keeps a mark, unless it calls Batch.Unmarked.
//   - Changed destinations. The sink notices a restored, emptied, unmounted or replaced
//     destination before it writes. [Identity] says what must be there.
//   - Memory. Its use is bounded by the largest record, whatever the size of the batch.
//
// # One delivery, step by step
//
//  1. Check whether the batch is already there, in any format. If so, make it durable, because the
//     earlier attempt may have died before its sync. Then return nil without calling settle. The
//     earlier attempt has settled its refusals.
//  2. Read the batch through the mapping. Prepare it where no consumer looks, such as in a
//     temporary file or an open transaction. Collect the records that the destination cannot take
//     in [Refusals].
//  3. Call settle once with the refusals in order, or with nil if there are none. If settle fails,
//     undo the work and return its error unchanged. If it succeeds, the refusals are recorded for
//     ever, and later readings of this batch leave those records out.
//  4. Make the batch durable and visible, in one atomic and fenced step.
//
// A kind with [Kind.WritesFirst] writes in step 2, in pieces that are safe to repeat. It does so
// in every attempt, and then settles.
//
// # Errors
//
//   - An ordinary error is temporary. The batcher backs off and delivers the same batch again,
//     without limit. Examples are a full disk, a missing permission and a server that is down. An
//     operator cures these while the gateway runs.
//   - [Permanent] marks an error that no retry can cure. Examples are a missing table that the
//     sink may not make, a fenced term and a foreign destination. The sink stops and says so.
//     Other sinks go on. Wrong credentials may count as temporary, since secrets are read again.
//   - A record that the destination cannot take is no error of Deliver. The sink refuses it
//     through settle, and the operator's policy decides: block, park, drop, or send it to
//     another sink. With block, settle returns an error.
//   - An [UnexplainedError] is a temporary error that a record may cause. If it repeats, the batcher
//     delivers parts of the batch as a [Trial], whose settle fails, until it can name the record.
//
// A message says what happened, where, and what the operator can do.
//
// # Lifecycle and concurrency
//
// Building a sink checks its settings and touches nothing outside the process. Open claims the
// destination for the lane. It is called once, before the first Deliver of a term. Open may follow
// Close, for the same term or a later one.
//
// One goroutine uses a Sink value at a time, unless it is an [Overlapper]. But values of other
// lanes and of deposed terms may work on the same destination at once.
//
// Every call returns soon after its context ends, even if the destination hangs. A system call
// that is abandoned this way must end before the next one touches the destination. [Stubborn]
// ensures both.
package sinks

import (
	"context"
	"errors"

	"forebay/internal/record"
)

// Guarantee says how often a record can arrive.
type Guarantee uint8

// Guarantees, weakest first.
const (
	AtMostOnce Guarantee = iota + 1
	AtLeastOnce
	ExactlyOnce
)

// String returns the word that the configuration uses.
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

// ParseGuarantee reads the word that the configuration uses.
func ParseGuarantee(s string) (Guarantee, error) {
	for g := AtMostOnce; g <= ExactlyOnce; g++ {
		if g.String() == s {
			return g, nil
		}
	}
	return 0, errors.New(`want "at-most-once", "at-least-once" or "exactly-once"`)
}

// Identity says who opens a destination, and what the log knows about that destination.
type Identity struct {
	Gateway string
	LogID   string
	Sink    string
	Node    string
	// Lane and Term are those of the leader that opens the sink.
	Lane uint32
	Term uint64
	// Next is the sink's cursor. All batches below it are delivered.
	Next BatchID
	// Newest is the last batch that was cut. Its Seq is 0 before the first cut. This log cannot
	// have delivered a later batch.
	Newest BatchID

	// Claimed is true if this sink has delivered into its destination before. A destination
	// without an owner is then the wrong one, and gives ErrAbsent.
	Claimed bool
	// New is true if the log has never opened a destination for this sink. Any marks of the lane
	// are then those of an earlier sink. Open may delete them if their records are gone.
	New bool
	// Held says that the destination must have a mark of every batch below it. A missing mark
	// gives a LacksError. 0 turns the check off.
	Held uint64
	// Accepted is true if an operator has accepted that batches are missing. It turns off the
	// checks of Claimed and Held.
	Accepted bool
	// Generation counts the moves of the destination. Open stores it if the stored one is lower.
	Generation uint64
	// Was is the sink's previous name, or "". Open takes over a destination that has this name.
	Was string
	// Forget tells a [Forgetter] to lower its mark to Next, because an operator has rewound it.
	Forget bool
	// Rewinds grows with each rewind that was resumed. A sink puts it into the keys by which a
	// server drops repeats, or the server would drop the rewound batches too.
	Rewinds uint64
	// Positions is the text that an [Adoptable] stores if it has no batch from Next on. With "" it
	// keeps the stored text, which counts only while the mark does not move.
	Positions string
	// Unmarked says that the batches from this one up to Next were empty, and may have no marks.
	// It is 0 unless the sink has called Batch.Unmarked. Open must store a mark that covers them.
	Unmarked uint64
}

// Settle records the refusals of an attempt, by the operator's policy. If it returns nil, they are
// durable in the log, and the sink may make the batch durable without them. Settle may retain the
// strings in refused, but not the slice.
type Settle = func(ctx context.Context, refused []Refusal) error

// Sink is a destination. See the package comment for the rules.
type Sink interface {
	// Open claims the destination for an identity. It makes what is missing, and removes what a
	// crash of this lane left behind. It refuses a destination with:
	//   - ErrForeign if another gateway, log or sink owns it,
	//   - ErrFenced if a higher term holds it,
	//   - ErrAhead if it has more batches than the log knows of,
	//   - ErrLacks if it has fewer,
	//   - ErrAbsent if it should have an owner and has none.
	Open(ctx context.Context, id Identity) error
	// Deliver makes one batch durable, in the four steps of the package comment. It refuses a
	// batch of another term than the opened one.
	Deliver(ctx context.Context, b Batch, settle Settle) error
	// Close releases what Open took. It is safe after a failed Open.
	Close() error
	// Destination returns a stable fingerprint of where the sink writes. It holds no secret and
	// does not depend on the format. No two sinks of a configuration may have the same one, and an
	// exactly-once sink keeps its own for life. It may follow links, so it may hang with their
	// file system.
	Destination() string
}

// These errors refuse a whole destination. All are permanent.
var (
	// ErrForeign means that another gateway, log or sink owns the destination.
	ErrForeign = errors.New("the destination belongs to another")
	// ErrFenced means that a leader of a higher term holds the destination.
	ErrFenced = errors.New("a higher term holds the destination")
	// ErrAhead means that the destination holds batches which the log has not delivered or not
	// cut. The log is older than its output, for example after a restore from a backup.
	ErrAhead = errors.New("the destination is ahead of the log")
)

// ErrNotOpen is the error of Deliver, Advanced and Watch before Open and after Close.
var ErrNotOpen = Permanent(errors.New("the sink is not open"))

// Permanent marks an error that retrying cannot cure.
func Permanent(err error) error { return &permanentError{err} }

// IsPermanent tells whether err, or one that it wraps, was marked by Permanent.
func IsPermanent(err error) bool { return record.IsPermanent(err) }

type permanentError struct{ err error }

func (e *permanentError) Error() string   { return e.err.Error() }
func (e *permanentError) Unwrap() error   { return e.err }
func (e *permanentError) Permanent() bool { return true }

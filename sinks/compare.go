package sinks

import (
	"errors"
	"fmt"

	"forebay/internal/record"
)

// These errors report that a destination was changed from outside Forebay. DESIGN.md describes how
// the gateway responds to each one.
var (
	// ErrAbsent means that a destination which has already received batches is missing, for example
	// because its disk is not mounted or because it was emptied. A sink that returns ErrAbsent must
	// not have modified the destination. The error is temporary.
	ErrAbsent = errors.New("the destination is missing")
	// ErrLacks means that the destination has no mark for some batches that were already delivered,
	// which happens when the destination is restored from a backup.
	ErrLacks = errors.New("the destination is missing batches that were already delivered")
)

// LacksError is the form of [ErrLacks] that specifies which batches are missing. The range includes
// both From and To.
type LacksError struct {
	// From.Seq is 0 if the destination has no marks at all, because the start of the range is then
	// unknown.
	From, To BatchID
}

func (e *LacksError) Error() string {
	if e.From.Seq == 0 {
		return fmt.Sprintf("%v: it has no record of which batches it contains, but should contain every batch up to %v", ErrLacks, record.ShortBatch(e.To))
	}
	return fmt.Sprintf("%v: %v to %v", ErrLacks, record.ShortBatch(e.From), record.ShortBatch(e.To))
}

// Unwrap returns ErrLacks.
func (e *LacksError) Unwrap() error { return ErrLacks }

// CheckHas returns a [LacksError] if the destination is missing a batch below [Identity.Held]. The
// next argument is the first batch that the destination's marks do not cover, or 0 if the
// destination has no marks.
func (id Identity) CheckHas(next uint64) error {
	if id.Forget { // the later batches come again
		id.Held = min(id.Held, id.Next.Seq)
	}
	if id.Accepted || id.Held <= 1 || next >= id.Held {
		return nil
	}
	return &LacksError{From: BatchID{Lane: id.Lane, Seq: next}, To: BatchID{Lane: id.Lane, Seq: id.Held - 1}}
}

// Unclaimed checks whether the sink may claim a destination that has no owner. It returns nil if
// the sink may, and otherwise an error that wraps [ErrAbsent]. The what argument is a clause for
// the message that describes what the sink found, such as "the owner file does not exist".
func (id Identity) Unclaimed(what string) error {
	if !id.Claimed || id.Accepted {
		return nil
	}
	return Reopen(fmt.Errorf("%w: %s, although the sink has delivered to this destination before. Check that its disk is mounted. "+
		"The sink writes nothing until the destination is back, and then resumes automatically. "+
		"If the destination was emptied permanently, run `%s` to continue with an empty one",
		ErrAbsent, what, id.AcceptCommand()))
}

// AcceptCommand returns the command that an operator runs to accept the loss of the missing
// batches.
func (id Identity) AcceptCommand() string {
	return fmt.Sprintf("forebay sinks resume %s --accept-missing", id.Sink)
}

// Claim identifies the owner that is stored in a destination.
type Claim struct {
	Gateway, LogID, Sink string
	// Node is empty if all nodes share the destination.
	Node string
	// Generation is the stored value of [Identity.Generation].
	Generation uint64
	// NeverRenamed is true if the destination can confirm that its owner has always had the same
	// sink name.
	NeverRenamed bool
}

// Differs describes how the stored owner c differs from want, or returns "" if they match. The
// result begins with the stored owner, so that it can follow words such as "it belongs to". If only
// the nodes differ, the result includes the advice in the shared argument. If only the logs differ,
// it recommends an adoption.
func (c Claim) Differs(want Claim, shared string) string {
	switch {
	case c.Gateway != want.Gateway:
		return fmt.Sprintf("gateway %q, but this is gateway %q", c.Gateway, want.Gateway)
	case c.Sink != want.Sink:
		return fmt.Sprintf("sink %q, but this is sink %q", c.Sink, want.Sink)
	case c.LogID != want.LogID:
		return fmt.Sprintf("log %s, but this is log %s (either another gateway named %q delivers to this destination and may still be running, "+
			"or this gateway's data directory was recreated; if it was recreated, %s)", c.LogID, want.LogID, c.Gateway, adviceAdopt)
	case c.Node != "" && want.Node != "" && c.Node != want.Node:
		return fmt.Sprintf("node %q, but this is node %q (%s)", c.Node, want.Node, shared)
	}
	return ""
}

// Elsewhere returns advice that resolves any conflict over a destination: deliver to a different
// one. The what argument names the type of destination, such as "directory" or "table". The advice
// also calls for a new sink name, because an exactly-once sink is permanently bound to its
// destination.
func Elsewhere(what string) string {
	return "deliver to another " + what + ", using a new sink name if this sink has already delivered batches"
}

// Reopen wraps err to report that the destination is no longer the one that the sink opened. The
// gateway responds by closing the sink and opening it again.
func Reopen(err error) error { return &reopenError{err} }

type reopenError struct{ err error }

func (e *reopenError) Error() string { return e.err.Error() }
func (e *reopenError) Unwrap() error { return e.err }
func (e *reopenError) Reopens() bool { return true }

package sinks

import (
	"errors"
	"fmt"
)

// These errors mean that somebody changed a destination. DESIGN.md says what follows from each.
var (
	// ErrAbsent means that a destination which already got batches is missing. Its disk may be
	// unmounted, or it was emptied. The sink has changed nothing. The error is temporary.
	ErrAbsent = errors.New("the destination is not there")
	// ErrLacks means that a destination has no mark of some delivered batches. It was restored
	// from a backup.
	ErrLacks = errors.New("the destination lacks batches that were delivered")
)

// LacksError is ErrLacks with the range of the missing batches. Both ends are included.
type LacksError struct {
	// From has Seq 0 if the destination has no marks at all. The start is then unknown.
	From, To BatchID
}

func (e *LacksError) Error() string {
	if e.From.Seq == 0 {
		return fmt.Sprintf("%v: it does not say what it has, and must have everything up to %v", ErrLacks, e.To)
	}
	return fmt.Sprintf("%v: %v to %v", ErrLacks, e.From, e.To)
}

// Unwrap returns ErrLacks.
func (e *LacksError) Unwrap() error { return ErrLacks }

// CheckHas returns a LacksError if the destination lacks a batch below Held. next is the first
// batch that the destination may lack, or 0 if it has no marks.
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
// so, and ErrAbsent otherwise. The argument describes what the sink found, for the message.
func (id Identity) Unclaimed(what string) error {
	if !id.Claimed || id.Accepted {
		return nil
	}
	return Reopen(fmt.Errorf("%w: %s, and the sink has delivered into it: is its disk mounted? Nothing is written until it is back, and then it goes on by itself. If it was emptied for good, `%s` begins an empty one",
		ErrAbsent, what, id.AcceptCommand()))
}

// AcceptCommand returns the command with which an operator accepts that batches are missing.
func (id Identity) AcceptCommand() string {
	return fmt.Sprintf("forebay sinks resume %s --accept-missing", id.Sink)
}

// Claim is the owner that a destination has stored.
type Claim struct {
	Gateway, LogID, Sink string
	// Node is "" if all nodes share the destination.
	Node string
	// Generation is the stored [Identity.Generation].
	Generation uint64
	// NeverRenamed is true if the destination knows that its owner never had another sink name.
	NeverRenamed bool
}

// Differs describes how the owner c differs from want. It returns "" if they match. If only the
// nodes differ, it appends the advice in the argument shared. If only the logs differ, it advises
// an adoption.
func (c Claim) Differs(want Claim, shared string) string {
	switch {
	case c.Gateway != want.Gateway:
		return fmt.Sprintf("gateway %q, and this is gateway %q", c.Gateway, want.Gateway)
	case c.Sink != want.Sink:
		return fmt.Sprintf("sink %q, and this is sink %q", c.Sink, want.Sink)
	case c.LogID != want.LogID:
		return fmt.Sprintf("log %s, and this is log %s (either another gateway named %q delivers into it, perhaps now, or this one's data directory was made anew; "+
			"in that case %s)", c.LogID, want.LogID, c.Gateway, adviceAdopt)
	case c.Node != "" && want.Node != "" && c.Node != want.Node:
		return fmt.Sprintf("node %q, and this is node %q (%s)", c.Node, want.Node, shared)
	}
	return ""
}

// Elsewhere returns the advice that always works: use another directory, table or the like. That
// needs a new sink name, because an exactly-once sink keeps its destination for life.
func Elsewhere(what string) string {
	return "deliver into another " + what + ", under a new sink name if it has delivered before"
}

// Reopen marks an error after which the sink must be closed and opened again. It means that the
// destination is no longer the one that was opened.
func Reopen(err error) error { return &reopenError{err} }

type reopenError struct{ err error }

func (e *reopenError) Error() string { return e.err.Error() }
func (e *reopenError) Unwrap() error { return e.err }
func (e *reopenError) Reopens() bool { return true }

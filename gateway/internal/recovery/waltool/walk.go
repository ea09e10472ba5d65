package waltool

import (
	"errors"
	"fmt"
	"iter"

	"github.com/hashicorp/raft"

	"forebay/internal/storage/repair"
	"forebay/internal/storage/repair/stopped"
)

// Walk reads single entries of a log. It is fast if they are asked for in order.
type Walk struct{ seeker *repair.Seeker }

// NewWalk returns a Walk over a log. Close it.
func NewWalk(reader *repair.Reader) *Walk { return &Walk{reader.Seeker()} }

// Close releases the segment that is being read.
func (w *Walk) Close() { w.seeker.Close() }

// Fetch implements state.Fetch.
func (w *Walk) Fetch(index uint64) ([]byte, error) {
	e, err := w.seeker.Entry(index)
	if err != nil || e.Type != raft.LogCommand {
		return nil, err
	}
	return e.Data, nil
}

// wholeEntries reads a log that may be damaged before the entry at which the caller starts. It
// ends with an error at the first missing entry, or at the first entry outside runs.
//
// runs lists the ranges of entries that can be trusted. If it is nil, a correct checksum is
// enough. The two differ for a segment that does not match its seal. Each of its entries may have
// a correct checksum, but no run includes them.
func wholeEntries(reader *repair.Reader, runs []repair.Run) stopped.Entries {
	return func(from uint64) iter.Seq2[*raft.Log, error] {
		return func(yield func(*raft.Log, error) bool) {
			next, more := from, true
			_, err := reader.VerifyEntries(func(e *repair.Entry) {
				if !more || e.Index < next {
					return
				}
				if e.Index > next || (runs != nil && !within(runs, next, next)) {
					more = false
					yield(nil, fmt.Errorf("entry %d is damaged or missing", next))
					return
				}
				next++
				more = yield(raftLog(e), nil)
			}, func(repair.Progress) error {
				if !more {
					return errWalked
				}
				return nil
			})
			if more && err != nil {
				yield(nil, err)
			}
		}
	}
}

// errWalked ends a walk.
var errWalked = errors.New("walked")

package offline

import (
	"errors"
	"fmt"
	"iter"

	"github.com/hashicorp/raft"

	"forebay/internal/storage/repair"
	"forebay/internal/storage/repair/stopped"
)

// Walk reads single entries of a log. It is fast if they are asked for in order.
type Walk struct {
	reader *repair.Reader
	next   func() (repair.Entry, error, bool)
	stop   func()
	at     uint64 // the entry that next yields
}

// NewWalk returns a Walk over a log. Close it.
func NewWalk(reader *repair.Reader) *Walk { return &Walk{reader: reader, stop: func() {}} }

// Close releases the segment that is being read.
func (w *Walk) Close() { w.stop() }

// Fetch implements state.Fetch. Going back to an earlier entry reads its segment again.
func (w *Walk) Fetch(index uint64) ([]byte, error) {
	if w.next == nil || index < w.at {
		w.stop()
		w.next, w.stop = iter.Pull2(w.reader.Entries(index))
	}
	for {
		e, err, ok := w.next()
		if err != nil {
			return nil, err
		}
		if !ok {
			return nil, fmt.Errorf("entry %d is not in the log", index)
		}
		w.at = e.Index + 1
		if e.Index < index {
			continue
		}
		if e.Index > index {
			return nil, fmt.Errorf("entry %d is not in the log, which begins with entry %d", index, e.Index)
		}
		if e.Type != raft.LogCommand {
			return nil, nil
		}
		return e.Data, nil
	}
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
				if e.Index > next || runs != nil && !within(runs, next, next) {
					more = false
					yield(nil, fmt.Errorf("entry %d is not whole", next))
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

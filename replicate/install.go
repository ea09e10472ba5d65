package replicate

import (
	"fmt"
	"io"

	"forebay/internal/storage/lanefile"
)

// installer is the state machine that the running Raft uses. Open restores the local snapshot
// itself, so every snapshot that Raft restores comes from a leader.
type installer struct {
	*machine
	// log is the whole store. The machine only reports its progress, and never deletes.
	log Store
}

// Restore implements raft.FSM. It replaces the state, and then treats the log as follows:
//
//   - The log holds the snapshot's entry. The log stays, because it may hold later entries that
//     this node has acknowledged.
//   - The log ends below the snapshot. Restore deletes it, including entries above the floor. Raft
//     cannot do that, because the store would stop it at the floor.
//   - The log goes beyond the snapshot without holding its entry. Restore deletes the log, and the
//     lane must be opened again. See errLogReplaced.
//
// Local snapshots beyond the installed one are removed before the log, because the new log will
// not reach them.
//
// Snapshots of entries that this node already has normally never get here: see stale.go.
func (i installer) Restore(r io.ReadCloser) error {
	st, index, term, err := lanefile.DecodePayload(r)
	if err != nil {
		return err
	}
	// The floor must not move while the state and the log do not belong together.
	i.floorMu.Lock()
	defer i.floorMu.Unlock()
	first, last, err := bounds(i.log)
	if err != nil {
		return err
	}
	if held, err := logHolds(i.log, first, last, index, term); err != nil {
		return err
	} else if held {
		i.restored(st, index)
		i.snapshots.setBase(first) // the state is behind the log, as after a start
		return nil
	}
	if last > index {
		defer func() {
			i.logReplaced.Store(true)
			i.fatal(errLogReplaced)
		}()
	}
	i.restored(st, index)
	if err := i.snapshots.installed(index); err != nil {
		return fmt.Errorf("removing snapshots that are newer than the installed snapshot: %w", err)
	}
	i.logFloor.Store(index + 1)
	return resetLog(i.log, index, term)
}

// errLogReplaced ends a lane after Restore has deleted a log that went beyond the snapshot. Raft
// still remembers the old end of the log. It would refuse all entries up to that end, and the
// leader would send the snapshot again in an endless loop.
var errLogReplaced = fmt.Errorf("%w: an installed snapshot replaced a log that extended past it", ErrOpenAgain)

package replicate

import (
	"fmt"

	"github.com/hashicorp/raft"

	"forebay/internal/base/advice"
)

// Store is the log on this node's disk. All methods are safe for concurrent use.
//
// It adds these rules to those of raft.LogStore:
//
//   - StoreLogs returns only when the entries are synced.
//   - IsMonotonic is true. The log has no holes, but may begin at any index.
//   - DeleteRange at the end of the log deletes at once, durably.
//   - DeleteRange at the front deletes only entries below the floor, whatever the range says.
//     The exception is the deletion of the whole log after [ProgressTracker.Installed].
type Store interface {
	raft.LogStore
	raft.MonotonicLogStore
	EntryReader
	ProgressTracker
	SizeReporter
}

// EntryReader reads entries more cheaply than GetLog. It sees every entry that StoreLogs has
// returned for, and writes nothing to disk.
type EntryReader interface {
	// ReadLog is GetLog for a caller that reads many entries in a row. It may read into *buf, and
	// grows it when needed. out is valid until *buf is used again.
	ReadLog(index uint64, out *raft.Log, buf *[]byte) error
	// ReadStart is GetLog for the replay at a start. It may shorten a command to the length that
	// [KeepStart] asks for, if the command was in the log when the log was opened.
	ReadStart(index uint64, out *raft.Log) error
	// ForgetStarts ends the replay. After it, ReadStart returns whole entries.
	ForgetStarts()
}

// ProgressTracker tells the log how far the state machine has come. No call has to be durable:
// the lane repeats what matters after each start. The calls come while entries are applied, so
// they must do nothing slow. The three setters ignore an index below an earlier one.
type ProgressTracker interface {
	// SetApplied names the last entry that the state machine has applied.
	SetApplied(index uint64)
	// SetFloor names the first entry that the log must keep. A durable snapshot covers every
	// entry below it.
	SetFloor(index uint64)
	// SetRead says that entries below index will probably not be read again soon.
	SetRead(index uint64)
	// Installed says that a leader's snapshot, which is durable here, has replaced the state. The
	// next deletion of the whole log then ignores the floor, and the log begins at index+1. An
	// empty log also begins there.
	Installed(index, term uint64)
}

// SizeReporter tells how many bytes the log takes on disk. The answers include every entry that
// StoreLogs has returned for. Deleted entries count until their files are removed.
type SizeReporter interface {
	// Bytes is the size of the log.
	Bytes() int64
	// BytesBefore is the size of the entries below index, to within a segment. Deleted entries
	// whose files still exist count for every index, so BytesBefore(0) is their size.
	BytesBefore(index uint64) int64
	// BytesFreed is how much the disk gets back when all entries below index are deleted and
	// their files removed. The log frees only whole segments.
	BytesFreed(index uint64) int64
}

func bounds(store raft.LogStore) (first, last uint64, err error) {
	if first, err = store.FirstIndex(); err != nil {
		return 0, 0, fmt.Errorf("reading the log's bounds: %w", err)
	}
	if last, err = store.LastIndex(); err != nil {
		return 0, 0, fmt.Errorf("reading the log's bounds: %w", err)
	}
	return first, last, nil
}

// logHolds reports whether the log, with the bounds first and last, has the entry at index and
// that entry is of this term.
func logHolds(store EntryReader, first, last, index, term uint64) (bool, error) {
	if index < first || index > last {
		return false, nil
	}
	var l raft.Log
	if err := store.ReadStart(index, &l); err != nil {
		return false, advice.While(err, "reading the entry of an installed snapshot")
	}
	return l.Term == term, nil
}

// resetLog empties the log, so that it begins after an installed snapshot.
func resetLog(store Store, index, term uint64) error {
	first, last, err := bounds(store)
	if err != nil {
		return err
	}
	// An empty log needs this call too. It would otherwise begin after its previous snapshot.
	store.Installed(index, term)
	if last == 0 {
		return nil
	}
	if err := store.DeleteRange(first, last); err != nil {
		return advice.While(err, "removing the log entries before an installed snapshot")
	}
	return nil
}
